// Restarts the nodes of a running cluster or region one at a time, while it serves.
//
// The storage nodes come first, each in its turn (AwaitTurn). The readers follow. Then a reader
// takes the place of the leader (the writer, mirror or binlog source), which comes last. The edges
// follow the nodes. Storage nodes wait for every database that runs on them.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cli/command/compute_nodes.h"
#include "cli/operations/cluster/cluster.h"
#include "common/protocol/node_state.h"

namespace sextant::cli {

absl::Status RestartServersInTurn(Cluster& cluster, const RestartOptions& options);

// Storage nodes that are restarted together.
using RestartUnit = std::set<std::string>;
std::vector<RestartUnit> EachAlone(const std::vector<ClusterServer>& servers);
// Waits until one of `pending` may be restarted, and returns its index. That is the first one when
// all storage nodes are up to date, which is all that an empty list waits for. A unit that is
// making a new copy need not wait for that, because only new programs may be able to finish the
// copy. `timeout` does not count the time in which a copy on a restarted node advances.
absl::StatusOr<size_t> AwaitTurn(Cluster& cluster, const std::vector<RestartUnit>& pending,
                                 absl::Duration timeout);

// The rest is about the database whose compute nodes are at `addresses`.
// Waits until a node leads and has the volume open.
absl::StatusOr<WriterAnswer> AwaitLeader(const std::vector<std::string>& addresses,
                                         absl::Duration timeout);
// Also waits until all its storage nodes are up to date.
absl::StatusOr<WriterAnswer> AwaitHealthy(const std::vector<std::string>& addresses,
                                          absl::Duration timeout);
// Makes the most advanced reader among them the writer or the mirror, if there is one.
absl::Status PromoteReader(const std::vector<std::string>& addresses, RoleKind role,
                           absl::Duration timeout);

}  // namespace sextant::cli

// Restarts the nodes of a running cluster or region one at a time, while it serves.
//
// The storage nodes come first, each only when all of them are up to date. The readers follow. Then
// a reader takes the place of the leader (the writer, mirror or binlog source), which comes last.
// The edge follows the nodes. Storage nodes wait for every database that runs on them; a named
// database restarts only its compute nodes.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cli/command/compute_nodes.h"
#include "common/protocol/node_state.h"
#include "local-cluster/local_cluster.h"

namespace sextant::cli {

// Each of these is about the database whose compute nodes are at `addresses`.
// Waits until a node leads and has the volume open.
absl::StatusOr<WriterAnswer> AwaitLeader(const std::vector<std::string>& addresses,
                                         absl::Duration timeout);
// Also waits until all its storage nodes are up to date.
absl::StatusOr<WriterAnswer> AwaitHealthy(const std::vector<std::string>& addresses,
                                          absl::Duration timeout);
// Makes the most advanced reader among them the writer or the mirror, if there is one.
absl::Status PromoteReader(const std::vector<std::string>& addresses, RoleKind role,
                           absl::Duration timeout);

class RollingRestart {
 public:
  // `timeout`: for each node to catch up. `grace`: for a process to end before it is killed.
  RollingRestart(LocalCluster* cluster, absl::Duration timeout, absl::Duration grace)
      : cluster_(*cluster), timeout_(timeout), grace_(grace) {}

  // Waits until a node leads and all storage nodes are up to date; returns the leader.
  absl::StatusOr<WriterAnswer> AwaitHealthy() const {
    return cli::AwaitHealthy(cluster_.state().ComputeAddresses(), timeout_);
  }
  // A node that is stopped or paused is left as it is.
  absl::Status Run();

 private:
  absl::Time Deadline() const { return absl::Now() + timeout_; }
  absl::Status AwaitNamedDatabases() const;
  // `is_mirror`: a reader takes the node's place while it is stopped.
  absl::Status Restart(const NodeState& node, bool is_mirror = false);
  absl::Status StartAgain(const NodeState& node, const std::vector<std::string>& settings);
  absl::Status PromoteReader(RoleKind role) const {
    return cli::PromoteReader(cluster_.state().ComputeAddresses(), role, timeout_);
  }

  LocalCluster& cluster_;
  const absl::Duration timeout_, grace_;
};

}  // namespace sextant::cli

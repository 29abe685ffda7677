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
#include "cli/cluster/local_cluster.h"
#include "cli/command/compute_nodes.h"
#include "common/protocol/node_state.h"

namespace sextant::cli {

class RollingRestart {
 public:
  // `timeout`: for each node to catch up. `grace`: for a process to end before it is killed.
  RollingRestart(LocalCluster* cluster, absl::Duration timeout, absl::Duration grace)
      : cluster_(*cluster), timeout_(timeout), grace_(grace) {}

  // Waits until a node leads and all storage nodes are up to date; returns the leader.
  absl::StatusOr<WriterAnswer> AwaitHealthy() const { return AwaitHealthy(cluster_.state()); }
  // A node that is stopped or paused is left as it is.
  absl::Status Run();

 private:
  absl::Time Deadline() const { return absl::Now() + timeout_; }
  absl::StatusOr<WriterAnswer> AwaitLeader(const ClusterState& state) const;
  absl::StatusOr<WriterAnswer> AwaitHealthy(const ClusterState& state) const;
  absl::Status AwaitNamedDatabases() const;
  // `is_mirror`: a reader takes the node's place while it is stopped.
  absl::Status Restart(const NodeState& node, bool is_mirror = false);
  absl::Status PromoteReader(RoleKind role) const;

  LocalCluster& cluster_;
  const absl::Duration timeout_, grace_;
};

}  // namespace sextant::cli

// Digests: do all members of every protection group hold the same pages; in binlog mode, all nodes
// the same database?
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "fault/cluster/fault_cluster.h"

namespace sextant::fault {

// Reads every page at VDL from every member, on an idle cluster that is whole. One line for each
// member that differs from the first of its group; empty: they are all alike. UNAVAILABLE: somebody
// does not answer.
// Of several clusters, which are regions: all of their members hold the same.
absl::StatusOr<std::vector<std::string>> CompareMembers(
    const std::vector<const FaultCluster*>& clusters);

struct LedCluster {
  cli::ClusterState state;
  std::string leader;  // endpoint of its writer or mirror
};
// The same for clusters that are not in binlog mode. From page `sparse_from` on it compares only
// the first page of each group.
absl::StatusOr<std::vector<std::string>> CompareMembers(const std::vector<LedCluster>& clusters,
                                                        uint64_t sparse_from);

}  // namespace sextant::fault

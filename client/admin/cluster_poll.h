// Gathers a ClusterStatus from the nodes of one database, which may be few of the cluster's.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "client/admin/cluster_status.h"

namespace sextant::admin {

struct StatusSources {
  // Answers in the order of `addresses`. Runs on any thread.
  std::function<std::vector<StorageAnswer>(const std::vector<std::string>& addresses)> storage;
  std::function<std::vector<ComputeNodeAnswer>()> compute;
};

// Polls the storage nodes that `holders` names, or all if it is empty, while it polls the compute
// nodes. Then it polls any other member that the writer names.
ClusterStatus PollCluster(KnownNodes known, std::set<std::string> holders,
                          const StatusSources& sources);

}  // namespace sextant::admin

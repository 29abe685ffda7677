// Starting the nodes of a local cluster, and waiting until they serve.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/run/deadline.h"
#include "local-cluster/local_cluster.h"

namespace sextant::cli {

std::vector<std::string> NamesOfNodes(const ClusterState& state, bool compute);  // or storage

// Waits for those of `names` that serve SQL, the writer before the readers, and the edge last: a
// reader serves when it has found somebody to follow. UNAVAILABLE: one does not serve by then, or
// has ended. PERMISSION_DENIED: the edge needs a login.
absl::Status WaitForComputeNodes(LocalCluster* cluster, const std::vector<std::string>& names,
                                 run::Deadline deadline);

// Before nodes are started. FAILED_PRECONDITION: the programs or the running nodes are too old, or
// the programs lack a feature of those that ran last.
absl::Status CheckPrograms(LocalCluster* cluster);

// Whatever does not run: storage nodes, compute nodes, the edge. Waits for these unless told not
// to.
absl::Status StartAll(LocalCluster* cluster, const std::string& log_level, bool no_wait,
                      run::Deadline deadline);

}  // namespace sextant::cli

// The edge of a local cluster: its addresses, and the regions that it is told of.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "local-cluster/cluster_state.h"
#include "local-cluster/launch_command.h"

namespace sextant::cli {

// FAILED_PRECONDITION: there is no edge among these programs.
absl::Status CheckEdgeProgram(const Binaries& binaries);

// The cluster's edge, or a new one, at the addresses in kHttpVariable and kMysqlVariable where
// these are set. An error: they are no addresses, or cannot be used now.
absl::StatusOr<NodeState> WantedEdge(const ClusterState& state);

// The flags by which the edge of the cluster in `dir` knows all compute nodes, its own region
// first.
absl::StatusOr<std::vector<std::string>> EdgeFlags(const std::string& dir,
                                                   const ClusterState& state);

}  // namespace sextant::cli

// The nodes of a local cluster keep the names of their first roles. This tells their present ones.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "local-cluster/cluster_state.h"

namespace sextant::cli {

struct TargetsByRole {
  std::vector<std::string> targets;
  std::string notes;  // a line for each node that has another role than its name says
};

// Replaces `current-writer` by the name of the node that leads. UNAVAILABLE: no node does.
absl::StatusOr<TargetsByRole> ResolveRoles(const std::string& dir, const ClusterState& state,
                                           std::vector<std::string> targets);

}  // namespace sextant::cli

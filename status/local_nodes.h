// The nodes of a local cluster, with the state of their processes.
#pragma once

#include "client/admin/cluster_status.h"
#include "local-cluster/cluster_state.h"

namespace sextant::cli {

admin::KnownNodes LocalNodes(const ClusterState& state);

// False for a node whose process this command cannot see.
bool IsProcessIn(const admin::NodeView& node, ProcessState state);

}  // namespace sextant::cli

// See local_nodes.h.
#include "status/local_nodes.h"

#include <string>

namespace sextant::cli {

admin::KnownNodes LocalNodes(const ClusterState& state) {
  admin::KnownNodes known{.is_binlog = state.settings.is_binlog()};
  for (const NodeState& node : state.nodes) {
    const ProcessState process = StateOf(node.process);
    const admin::NodeView view{.name = node.name,
                               .address = node.listen,
                               .process = std::string(ToString(process)),
                               .pid = process == ProcessState::kStopped ? 0 : node.process.pid};
    if (node.is_compute()) {
      known.compute.push_back(view);
    } else {
      known.storage.push_back({view, node.zone, {}});
    }
  }
  return known;
}

bool IsProcessIn(const admin::NodeView& node, ProcessState state) {
  return node.process == ToString(state);
}

}  // namespace sextant::cli

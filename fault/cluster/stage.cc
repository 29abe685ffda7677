// See stage.h.
#include "fault/cluster/stage.h"

#include "absl/algorithm/container.h"

namespace sextant::fault {
namespace {

using Names = std::vector<std::string>;

template <typename IsMeant>
Names AddressesOf(const Stage& stage, std::string cli::NodeState::*door, const IsMeant& is_meant) {
  Names addresses;
  for (const cli::ClusterState& state : stage.states()) {
    for (const cli::NodeState& node : state.nodes) {
      if (node.is_compute() && is_meant(node)) addresses.push_back(node.*door);
    }
  }
  return addresses;
}

}  // namespace

Names Stage::ComputeEndpoints() const {
  return AddressesOf(*this, &cli::NodeState::listen, [](const auto&) { return true; });
}

Names Stage::WriterEndpoints() const {
  return AddressesOf(*this, &cli::NodeState::listen,
                     [](const auto& node) { return node.is_writer(); });
}

Names Stage::ReaderEndpoints() const {
  return AddressesOf(*this, &cli::NodeState::listen,
                     [](const auto& node) { return node.is_reader; });
}

Names Stage::ListenerAddresses(std::string cli::NodeState::*door, const Names& endpoints) const {
  return AddressesOf(*this, door, [&](const cli::NodeState& node) {
    return absl::c_linear_search(endpoints, node.listen);
  });
}

}  // namespace sextant::fault

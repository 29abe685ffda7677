// See node_directory.h.
#include "compute-node/server/node_directory.h"

#include <utility>

namespace sextant::server {

NodeDirectory::NodeDirectory(std::string self, ClusterNodes listed)
    : self_(std::move(self)),
      listed_(std::move(listed)),
      snapshot_(std::make_shared<const ClusterNodes>(listed_)) {}

NodeDirectory::Snapshot NodeDirectory::Get() const {
  std::lock_guard lock(mutex_);
  return snapshot_;
}

std::vector<ComputeNodeAddress> NodeDirectory::OtherComputeNodes() const {
  return Get()->ComputeNodesExcept(self_);
}

ComputeNodeAddress NodeDirectory::Self(const std::string& bound) const {
  const Snapshot nodes = Get();
  const ComputeNodeAddress* const listed = nodes->FindComputeNode(self_);
  return listed != nullptr ? *listed : ComputeNodeAddress{self_, bound};
}

bool NodeDirectory::SetListed(ClusterNodes listed) {
  std::lock_guard lock(mutex_);
  if (listed == listed_) return false;
  listed_ = std::move(listed);
  std::erase_if(announced_, [this](const auto& entry) {
    return listed_.FindComputeNode(entry.first) != nullptr;
  });
  Publish();
  return true;
}

bool NodeDirectory::NoteAnnounced(const ComputeNodeAddress& node, Instant expiry) {
  std::lock_guard lock(mutex_);
  if (node.node == self_ || listed_.FindComputeNode(node.node) != nullptr) return false;
  Announced& known = announced_[node.node];
  known.expiry = expiry;
  if (std::exchange(known.address, node.address) != node.address) Publish();
  return true;
}

void NodeDirectory::ExpireAnnounced(Instant now) {
  std::lock_guard lock(mutex_);
  const auto has_expired = [now](const auto& entry) { return entry.second.expiry <= now; };
  if (std::erase_if(announced_, has_expired) > 0) Publish();
}

void NodeDirectory::Publish() {
  ClusterNodes nodes = listed_;
  for (const auto& [name, node] : announced_) nodes.compute_nodes.push_back({name, node.address});
  snapshot_ = std::make_shared<const ClusterNodes>(std::move(nodes));
}

}  // namespace sextant::server

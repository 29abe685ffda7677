// See fleet.h.
#include "agent/placement/fleet.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"

namespace sextant::placement {
namespace {

// The reserve gives groups space to grow while their moves are under way.
constexpr uint64_t kReservePercent = 15;
// A node refuses to grow when 128 MiB are left beside what its next compaction needs. On a small
// disk that is as much again as it stores, up to about 300 MiB (storage-node/store/disk_room.h).
constexpr uint64_t kKeptByNode = 128 << 20, kKeptAtMost = 448 << 20;

int64_t ReserveOf(uint64_t space) {
  const uint64_t kept = std::min((space + kKeptByNode) / 2, kKeptAtMost);
  return static_cast<int64_t>(std::max(kept, space / 100 * kReservePercent));
}

}  // namespace

int64_t Node::reserve() const { return ReserveOf(space()); }

int64_t Node::spare() const { return static_cast<int64_t>(free) - ReserveOf(stored + free); }

int Closeness(const Node& a, const Node& b) {
  if (a.machine == b.machine && !a.is_on_large_machine) return kOnOneMachine;
  return a.host == b.host && !a.is_on_large_host ? kOnOneHost : kApart;
}

Copyset::Copyset(const Nodes& nodes) : nodes_(nodes) {
  for (size_t i = 0; i < nodes_.size(); i += 2) {
    SEXTANT_CHECK(nodes_[i] != nodes_[i + 1]) << "node " << nodes_[i] << " twice";
    if (nodes_[i + 1] < nodes_[i]) std::swap(nodes_[i], nodes_[i + 1]);
  }
}

size_t Copyset::Find(NodeId node) const {
  return static_cast<size_t>(std::ranges::find(nodes_, node) - nodes_.begin());
}

NodeId Copyset::PartnerOf(NodeId node) const {
  SEXTANT_CHECK(Contains(node)) << "node " << node;
  return nodes_[Find(node) ^ 1];
}

Copyset Copyset::Exchanged(NodeId from, NodeId to) const {
  Nodes nodes = nodes_;
  SEXTANT_CHECK(Contains(from)) << "node " << from;
  nodes[Find(from)] = to;
  return Copyset(nodes);
}

bool Members::IsMissing(NodeId node) const { return std::ranges::count(missing, node) > 0; }

bool Members::IsCandidate(NodeId node) const {
  return std::ranges::count(changes, node, &Change::to) > 0;
}

Copyset Members::Afterwards() const {
  Copyset after = nodes;
  for (const Change& change : changes) after = after.Exchanged(change.from, change.to);
  return after;
}

std::vector<NodeId> Fleet::NodesIn(int zone) const {
  std::vector<NodeId> found;
  for (uint32_t i = 0; i < nodes.size(); ++i) {
    if (nodes[i].zone == zone) found.emplace_back(i);
  }
  return found;
}

std::optional<NodeId> Fleet::Find(const std::string& name) const {
  const auto found = std::ranges::find(nodes, name, &Node::name);
  if (found == nodes.end()) return std::nullopt;
  return NodeId(static_cast<uint32_t>(found - nodes.begin()));
}

std::optional<Copyset> Fleet::CopysetOf(const std::vector<NodeId>& six) const {
  if (six.size() != quorum::kMembers) return std::nullopt;
  Copyset::Nodes placed;
  std::array<int, quorum::kZones> counts{};
  for (const NodeId id : six) {
    const int zone = node(id).zone;
    if (counts[zone] == 2 || (counts[zone] == 1 && placed[2 * zone] == id)) return std::nullopt;
    placed[2 * zone + counts[zone]++] = id;
  }
  return Copyset(placed);
}

bool Fleet::IsZoneOut(int zone) const {
  int up = 0, silent = 0;
  for (const Node& each : nodes) {
    if (each.zone != zone) continue;
    up += each.is_up ? 1 : 0;
    silent += each.is_up || each.is_leaving || each.is_draining ? 0 : 1;
  }
  return silent > up;
}

// A membership that is not in effect may have left out a node that still counts.
bool Fleet::IsDrained(NodeId node) const {
  const auto is_free = [node](const Group& group) {
    return group.members.has_value() && group.members->is_in_effect && !group.IsOn(node) &&
           !group.members->IsCandidate(node);
  };
  return std::ranges::all_of(volumes, [&is_free](const Volume& volume) {
    return volume.is_observed() && std::ranges::all_of(volume.groups, is_free);
  });
}

}  // namespace sextant::placement

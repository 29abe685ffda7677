// See layout.h.
#include "agent/placement/layout.h"

#include <algorithm>
#include <string>

#include "common/base/check.h"

namespace sextant::placement {
namespace {

// Empty groups get this weight, or all of them could gather on one node and fill it later.
constexpr uint64_t kLeastWeight = 1 << 20;
// Loads may differ by ten points, and in a zone that is less than half full by a fifth of the mean.
// With points alone, a new machine would stay empty in a fleet that is nearly empty.
constexpr double kMostTolerance = 0.1, kToleranceOfMean = 0.2;
// A machine or host is large above this share of its zone's capacity. If copies were kept apart,
// the other machines would store half of the zone's bytes, and be more than three times as full.
constexpr double kLargeShare = 0.75;

void MarkLargeMachinesAndHosts(int zone, Fleet* fleet) {
  const std::vector<NodeId> nodes = fleet->NodesIn(zone);
  std::map<std::string, double> machines, hosts;
  double total = 0;
  for (const NodeId id : nodes) {
    const Node& node = fleet->node(id);
    const double capacity = node.is_leaving ? 0 : static_cast<double>(node.capacity);
    machines[node.machine] += capacity;
    hosts[node.host] += capacity;
    total += capacity;
  }
  for (const NodeId id : nodes) {
    Node& node = fleet->node(id);
    node.is_on_large_machine = machines[node.machine] > kLargeShare * total;
    node.is_on_large_host = hosts[node.host] > kLargeShare * total;
  }
}

}  // namespace

int64_t WeightOf(const Volume& volume, size_t pg) {
  SEXTANT_CHECK(pg < volume.groups.size()) << "group " << pg;
  const bool will_fill = pg > 0 && pg + 1 == volume.groups.size();
  return static_cast<int64_t>(std::max(
      {kLeastWeight, volume.groups[pg].bytes, will_fill ? volume.groups[pg - 1].bytes : 0}));
}

int64_t WeightOf(const Layout::Items& items) {
  int64_t weight = 0;
  for (const Layout::Item& item : items) weight += item.weight;
  return weight;
}

Layout::Layout(Fleet* fleet, const Policy& policy)
    : fleet_(*fleet), policy_(policy), uses_(fleet->nodes.size()) {
  const auto staying = std::ranges::count(fleet_.nodes, false, &Node::is_leaving);
  max_copysets_ = std::max<size_t>(staying * policy.copysets_per_node / quorum::kMembers, 1);
  for (int zone = 0; zone < quorum::kZones; ++zone) MarkLargeMachinesAndHosts(zone, fleet);
  for (Volume& volume : fleet_.volumes) {
    for (size_t pg = 0; pg < volume.groups.size(); ++pg) {
      Group& group = volume.groups[pg];
      CountHeld(group);
      if (group.target.has_value()) Assign({&group, WeightOf(volume, pg)}, *group.target);
    }
  }
}

void Layout::CountHeld(const Group& group) {
  const auto add = [this](const Copyset& nodes, uint64_t bytes) {
    for (const NodeId node : nodes.nodes()) uses_[node.value()].held += static_cast<int64_t>(bytes);
  };
  if (!group.members.has_value()) {
    if (group.target.has_value()) add(*group.target, group.bytes);
    return;
  }
  add(group.members->nodes, group.bytes);
  for (const Change& change : group.members->changes) {
    if (change.to == change.from) continue;
    uses_[change.to.value()].held += static_cast<int64_t>(change.copied);
  }
}

int64_t Layout::Headroom(NodeId node) const {
  const Use& use = uses_[node.value()];
  const Node& disk = fleet_.node(node);
  return static_cast<int64_t>(disk.free + disk.reclaimable) - disk.reserve() + use.held -
         use.planned;
}

double Layout::Load(NodeId node, int64_t more) const {
  return static_cast<double>(Planned(node) + more) /
         static_cast<double>(fleet_.node(node).capacity);
}

double Layout::MeanLoad(int zone) const {
  double planned = 0, capacity = 0;
  for (size_t i = 0; i < uses_.size(); ++i) {
    const Node& node = fleet_.nodes[i];
    if (node.zone != zone) continue;
    planned += static_cast<double>(uses_[i].planned);
    if (!node.is_leaving) capacity += static_cast<double>(node.capacity);
  }
  return capacity == 0 ? 0 : planned / capacity;
}

double Layout::Tolerance(int zone) const {
  return std::min(kMostTolerance, kToleranceOfMean * MeanLoad(zone));
}

void Layout::CountStoredBytes() {
  for (size_t i = 0; i < uses_.size(); ++i) {
    const int64_t unknown = static_cast<int64_t>(fleet_.nodes[i].stored) - uses_[i].held;
    uses_[i].planned += std::max<int64_t>(unknown, 0);
    uses_[i].held += std::max<int64_t>(unknown, 0);
  }
}

void Layout::Count(const Item& item, const Copyset& target, int sign) {
  const std::optional<Members>& members = item.group->members;
  const bool is_there = !members.has_value() || members->nodes == target;
  for (const NodeId node : target.nodes()) {
    Use& use = uses_[node.value()];
    use.planned += sign * item.weight;
    if (!is_there && !item.group->IsOn(node)) use.arriving += sign * item.weight;
  }
}

void Layout::Assign(const Item& item, const Copyset& target) {
  item.group->target = target;
  Count(item, target, 1);
  const auto [bundle, is_new] = copysets_.try_emplace(target);
  bundle->second.items.push_back(item);
  bundle->second.weight += item.weight;
  if (!is_new) return;
  for (const NodeId node : target.nodes()) uses_[node.value()].copysets.insert(target);
}

void Layout::Retarget(const Items& items, const Copyset& target) {
  SEXTANT_CHECK(!items.empty());
  const Copyset before = items.front().group->target.value_or(target);
  SEXTANT_CHECK(before != target);
  Bundle& bundle = copysets_.at(before);
  for (const Item& item : items) {
    SEXTANT_CHECK(item.group->target == before);
    Count(item, before, -1);
    bundle.weight -= item.weight;
    Assign(item, target);
  }
  std::erase_if(bundle.items, [&before](const Item& item) { return item.group->target != before; });
  if (!bundle.items.empty()) return;
  SEXTANT_CHECK(bundle.weight == 0) << "a bundle without groups weighs " << bundle.weight;
  copysets_.erase(before);
  for (const NodeId node : before.nodes()) uses_[node.value()].copysets.erase(before);
}

}  // namespace sextant::placement

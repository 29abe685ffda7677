// See vacate.h.
#include "agent/placement/vacate.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "common/base/check.h"

namespace sextant::placement {
namespace {

// A remainder of up to half a part joins the last part, because it is not worth another copyset.
constexpr int64_t kRemainderDivisor = 2;

// A leaver is a node that gives up groups. For a repair, speed counts more than balance.
struct Leaver {
  NodeId id;
  bool is_repair;
};

// Chooses the node that replaces `leaving` in a copyset, among those with space for `least` bytes.
// The distance from the other copy counts first, then space for all `wanted` bytes, then for a
// repair the bytes that the node has yet to copy, and last the load.
std::optional<NodeId> Successor(const Layout& layout, const Copyset& copyset, Leaver leaving,
                                int64_t least, int64_t wanted) {
  const Fleet& fleet = layout.fleet();
  std::vector<NodeId> nodes = fleet.NodesIn(fleet.node(leaving.id).zone);
  std::erase_if(nodes, [&](NodeId node) {
    return !fleet.node(node).takes_segments() || copyset.Contains(node) ||
           layout.Headroom(node) < least;
  });
  if (nodes.empty()) return std::nullopt;
  const Node& partner = fleet.node(copyset.PartnerOf(leaving.id));
  return *std::ranges::min_element(nodes, {}, [&](NodeId node) {
    return std::tuple(partner.is_leaving ? kApart : Closeness(fleet.node(node), partner),
                      layout.Headroom(node) < wanted, leaving.is_repair ? layout.Arriving(node) : 0,
                      layout.Load(node, wanted));
  });
}

// Gives the items successors in parts of about `part` bytes, and in smaller ones for lack of space.
void Distribute(const Copyset& copyset, Leaver leaving, Layout::Items items, int64_t part,
                Layout* layout) {
  std::ranges::stable_sort(items, std::greater(), &Layout::Item::weight);
  while (!items.empty()) {
    const int64_t all = WeightOf(items);
    const bool splits = layout->MayAddCopysetForRepair() && all > part + part / kRemainderDivisor;
    const int64_t wanted = splits ? part : all;
    const std::optional<NodeId> to =
        Successor(*layout, copyset, leaving, items.back().weight, wanted);
    if (!to.has_value()) return;
    Layout::Items taken, rest;
    int64_t weight = 0;
    for (const Layout::Item& item : items) {
      const bool is_taken = weight < wanted && weight + item.weight <= layout->Headroom(*to);
      (is_taken ? taken : rest).push_back(item);
      weight += is_taken ? item.weight : 0;
    }
    layout->Retarget(taken, copyset.Exchanged(leaving.id, *to));
    items = std::move(rest);
  }
}

void VacateIf(Leaver node, const std::function<bool(const Group&)>& is_meant, Layout* layout) {
  std::vector<std::pair<Copyset, Layout::Items>> bundles;
  for (const Copyset& copyset : layout->CopysetsOf(node.id)) {
    Layout::Items items = layout->copysets().at(copyset).items;
    std::erase_if(items, [&](const Layout::Item& item) { return !is_meant(*item.group); });
    bundles.emplace_back(copyset, std::move(items));
  }
  // The largest bundles go first, so that the small ones can fill the gaps.
  std::ranges::stable_sort(bundles, std::greater(),
                           [](const auto& each) { return WeightOf(each.second); });
  const int64_t parts = node.is_repair ? layout->policy().copysets_per_node : 1;
  SEXTANT_CHECK(parts > 0);
  const int64_t part = std::max<int64_t>(layout->Planned(node.id) / parts, 1);
  for (auto& [copyset, items] : bundles) Distribute(copyset, node, std::move(items), part, layout);
}

}  // namespace

void Vacate(NodeId node, Layout* layout) {
  SEXTANT_CHECK(layout->fleet().node(node).is_leaving) << "node " << node;
  VacateIf(
      {node, !layout->fleet().node(node).is_up}, [](const Group& /*group*/) { return true; },
      layout);
}

void Divert(NodeId node, Layout* layout) {
  SEXTANT_CHECK(!layout->fleet().node(node).is_up) << "node " << node;
  VacateIf(
      {node, /*is_repair=*/true},
      [node](const Group& group) { return group.members.has_value() && !group.IsOn(node); },
      layout);
}

void ReplaceLostSegments(Layout* layout) {
  std::set<NodeId> nodes;
  for (const Volume& volume : layout->fleet().volumes) {
    for (const Group& group : volume.groups) {
      if (group.members) nodes.insert(group.members->lost.begin(), group.members->lost.end());
    }
  }
  for (const NodeId node : nodes) {
    const auto is_lost = [node](const Group& group) {
      return group.members.has_value() && std::ranges::count(group.members->lost, node) > 0 &&
             !group.members->IsCandidate(node);
    };
    VacateIf({node, /*is_repair=*/true}, is_lost, layout);
  }
}

void Reclaim(NodeId node, Layout* layout) {
  SEXTANT_CHECK(!layout->fleet().node(node).is_leaving) << "node " << node;
  std::map<std::pair<Copyset, NodeId>, Layout::Items> by_successor;
  for (const auto& [copyset, bundle] : layout->copysets()) {
    if (copyset.Contains(node)) continue;
    const auto [first, second] = copyset.InZone(layout->fleet().node(node).zone);
    for (const Layout::Item& item : bundle.items) {
      if (!item.group->IsOn(node)) continue;
      by_successor[{copyset, item.group->IsOn(first) ? second : first}].push_back(item);
    }
  }
  for (const auto& [place, items] : by_successor) {
    layout->Retarget(items, place.first.Exchanged(place.second, node));
  }
}

}  // namespace sextant::placement

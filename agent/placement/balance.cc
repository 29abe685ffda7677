// See balance.h.
#include "agent/placement/balance.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "common/base/check.h"

namespace sextant::placement {
namespace {

// An optional shift must carry a sixteenth of the wanted bytes. A smaller one would spend moves,
// and perhaps a copyset, on almost no gain.
constexpr int64_t kLeastShiftDivisor = 16;
// The cost of a shift is the number of bytes by which it misses the wanted ones, plus two
// penalties. A new copyset adds to the risk of the whole fleet, and costs half the wanted bytes.
constexpr int64_t kNewCopysetCostDivisor = 2;
// Bringing two copies onto one host or machine costs twice the wanted bytes. That is more than any
// shortfall and a new copyset together, so a smaller shift that keeps the copies apart wins.
constexpr int64_t kCloserCopiesCostFactor = 2;
// Balancing begins at the tolerance and ends at half of it, so a slight growth does not restart it.
constexpr double kEndToleranceDivisor = 2;
// A transfer aims at no less than a quarter of the tolerance, even if one of its nodes is at the
// mean already. Two equal nodes that differ by half the tolerance meet after such a step.
constexpr double kLeastStepDivisor = 4;
// Groups are indivisible, so a transfer may exceed the bytes that equalize its nodes. Twice as many
// would only swap the loads. At this factor the difference still halves, so balancing ends.
constexpr double kMostOvershoot = 1.5;

// A transfer is a number of bytes that one node is to give to another node of its zone.
struct Transfer {
  NodeId from, to;
  int64_t wanted = 0, most = 0;
  // A needed transfer relieves a full node. Only an optional one respects hosts, repairs and the
  // number of copysets.
  bool is_needed = false;
};

// A repair keeps the targets that were chosen for it, and so does a copy that has begun.
bool IsFreeToMove(const Group& group, NodeId from) {
  return group.members.has_value() && group.members->missing.empty() &&
         !group.members->IsCandidate(from);
}

// Returns the groups of the copyset whose weight comes closest to the transfer. There may be none.
Layout::Items Pick(const Layout& layout, const Copyset& copyset, const Transfer& transfer) {
  SEXTANT_CHECK(copyset.Contains(transfer.from)) << "node " << transfer.from;
  const Layout::Bundle& bundle = layout.copysets().at(copyset);
  Layout::Items items = bundle.items;
  std::erase_if(items, [&transfer](const Layout::Item& item) {
    return !transfer.is_needed && !IsFreeToMove(*item.group, transfer.from);
  });
  const bool may_split = transfer.is_needed || layout.MayAddCopyset() ||
                         layout.copysets().contains(copyset.Exchanged(transfer.from, transfer.to));
  if (!may_split) {
    const bool fits = items.size() == bundle.items.size() && bundle.weight <= transfer.most;
    return fits ? items : Layout::Items();
  }
  // A group that is on `to` already, or not yet on `from`, costs no further copy and comes first.
  std::ranges::stable_sort(items, {}, [&transfer](const Layout::Item& item) {
    return std::tuple(!item.group->IsOn(transfer.to), item.group->IsOn(transfer.from),
                      -item.weight);
  });
  Layout::Items picked;
  int64_t left = std::min(transfer.wanted, transfer.most);
  for (const Layout::Item& item : items) {
    if (item.weight > left) continue;
    picked.push_back(item);
    left -= item.weight;
  }
  if (!picked.empty() || items.empty()) return picked;
  const Layout::Item smallest = *std::ranges::min_element(items, {}, &Layout::Item::weight);
  return smallest.weight <= transfer.most ? Layout::Items{smallest} : Layout::Items();
}

// A shift retargets groups of the one copyset that serves the transfer at the lowest cost. Returns
// false if no copyset has suitable groups.
bool Shift(const Transfer& transfer, Layout* layout) {
  const Fleet& fleet = layout->fleet();
  SEXTANT_CHECK(fleet.node(transfer.from).zone == fleet.node(transfer.to).zone);
  SEXTANT_CHECK(fleet.node(transfer.to).takes_segments()) << "node " << transfer.to;
  Layout::Items best;
  Copyset best_target;
  int64_t best_cost = 0;
  for (const Copyset& copyset : layout->CopysetsOf(transfer.from)) {
    if (copyset.Contains(transfer.to)) continue;
    const Node& partner = fleet.node(copyset.PartnerOf(transfer.from));
    const bool comes_closer =
        Closeness(fleet.node(transfer.to), partner) > Closeness(fleet.node(transfer.from), partner);
    if (comes_closer && !transfer.is_needed) continue;
    Layout::Items picked = Pick(*layout, copyset, transfer);
    const int64_t weight = WeightOf(picked);
    const bool is_too_small = !transfer.is_needed && weight < transfer.wanted / kLeastShiftDivisor;
    if (picked.empty() || is_too_small) continue;
    const Copyset target = copyset.Exchanged(transfer.from, transfer.to);
    const bool adds_copyset =
        weight < layout->copysets().at(copyset).weight && !layout->copysets().contains(target);
    const int64_t cost = std::abs(weight - transfer.wanted) +
                         (adds_copyset ? transfer.wanted / kNewCopysetCostDivisor : 0) +
                         (comes_closer ? kCloserCopiesCostFactor * transfer.wanted : 0);
    if (!best.empty() && cost >= best_cost) continue;
    best = std::move(picked);
    best_target = target;
    best_cost = cost;
  }
  if (best.empty()) return false;
  layout->Retarget(best, best_target);
  return true;
}

// Returns the nodes of the zone that take segments, the emptiest first.
std::vector<NodeId> ByLoad(const Layout& layout, int zone) {
  std::vector<NodeId> nodes = layout.fleet().NodesIn(zone);
  std::erase_if(nodes, [&](NodeId node) { return !layout.fleet().node(node).takes_segments(); });
  std::ranges::stable_sort(nodes, {}, [&layout](NodeId node) { return layout.Load(node); });
  return nodes;
}

// Neither node should pass the zone's mean by much, or a third node would have to make up for that.
Transfer TransferBetween(const Layout& layout, NodeId from, NodeId to) {
  const Node& giver = layout.fleet().node(from);
  const auto from_bytes = static_cast<double>(giver.capacity);
  const auto to_bytes = static_cast<double>(layout.fleet().node(to).capacity);
  const double mean = layout.MeanLoad(giver.zone);
  const double equalizing = (layout.Load(from) - layout.Load(to)) / (1 / from_bytes + 1 / to_bytes);
  const double to_mean =
      std::min((layout.Load(from) - mean) * from_bytes, (mean - layout.Load(to)) * to_bytes);
  const double step =
      layout.Tolerance(giver.zone) / kLeastStepDivisor * std::min(from_bytes, to_bytes);
  return {.from = from,
          .to = to,
          .wanted = static_cast<int64_t>(std::min(equalizing, std::max(to_mean, step))),
          .most = std::min(static_cast<int64_t>(kMostOvershoot * equalizing),
                           layout.AmpleHeadroom(to))};
}

bool ShiftOnce(int zone, double tolerance, Layout* layout) {
  const std::vector<NodeId> nodes = ByLoad(*layout, zone);
  for (auto from = nodes.rbegin(); from != nodes.rend(); ++from) {
    for (const NodeId to : nodes) {
      if (layout->Load(*from) - layout->Load(to) <= tolerance) break;
      if (Shift(TransferBetween(*layout, *from, to), layout)) return true;
    }
  }
  return false;
}

// Counts the nodes of `to` that `from` lacks. Returns nullopt if `to` cannot take `weight` more.
std::optional<int> Distance(const Layout& layout, const Copyset& from, const Copyset& to,
                            int64_t weight) {
  int distance = 0;
  for (const NodeId node : to.nodes()) {
    if (!layout.fleet().node(node).takes_segments()) return std::nullopt;
    if (from.Contains(node)) continue;
    if (layout.AmpleHeadroom(node) < weight) return std::nullopt;
    ++distance;
  }
  return distance;
}

// Makes the merge that copies the fewest bytes. Returns false if no merge is possible.
bool MergeOnce(Layout* layout) {
  std::optional<std::tuple<int64_t, Copyset, Copyset>> best;
  for (const auto& [from, bundle] : layout->copysets()) {
    const auto is_free = [](const Layout::Item& item) {
      const std::optional<Members>& members = item.group->members;
      return members.has_value() && members->missing.empty() && members->changes.empty();
    };
    if (best.has_value() && bundle.weight >= std::get<0>(*best)) continue;
    if (!std::ranges::all_of(bundle.items, is_free)) continue;
    for (const auto& other : layout->copysets()) {
      const int distance = Distance(*layout, from, other.first, bundle.weight).value_or(0);
      if (distance == 0 || (best && distance * bundle.weight >= std::get<0>(*best))) continue;
      best.emplace(distance * bundle.weight, from, other.first);
    }
  }
  if (!best.has_value()) return false;
  const Layout::Items items = layout->copysets().at(std::get<1>(*best)).items;
  layout->Retarget(items, std::get<2>(*best));
  return true;
}

}  // namespace

void RelieveFullNodes(int zone, Layout* layout) {
  for (const NodeId from : ByLoad(*layout, zone)) {
    if (layout->Headroom(from) >= 0) continue;
    for (const NodeId to : ByLoad(*layout, zone)) {
      while (layout->AmpleHeadroom(from) < 0 && layout->AmpleHeadroom(to) > 0 &&
             Shift({from, to, -layout->AmpleHeadroom(from), layout->AmpleHeadroom(to), true},
                   layout)) {
      }
    }
  }
}

void SeparateCopies(int zone, Layout* layout) {
  const Fleet& fleet = layout->fleet();
  std::vector<Copyset> close;
  for (const auto& each : layout->copysets()) {
    const auto [a, b] = each.first.InZone(zone);
    if (Closeness(fleet.node(a), fleet.node(b)) > kApart) close.push_back(each.first);
  }
  for (const Copyset& copyset : close) {
    auto [from, partner] = copyset.InZone(zone);
    if (layout->Load(partner) > layout->Load(from)) std::swap(from, partner);
    const int closeness = Closeness(fleet.node(from), fleet.node(partner));
    std::vector<NodeId> nodes = ByLoad(*layout, zone);
    const Node& stays = fleet.node(partner);
    std::ranges::stable_sort(nodes, {},
                             [&](NodeId to) { return Closeness(fleet.node(to), stays); });
    for (const NodeId to : nodes) {
      if (Closeness(fleet.node(to), stays) >= closeness) break;
      if (!layout->copysets().contains(copyset)) break;
      const int64_t room = layout->AmpleHeadroom(to);
      const Layout::Items picked = Pick(*layout, copyset, {from, to, room, room});
      if (!picked.empty()) layout->Retarget(picked, copyset.Exchanged(from, to));
    }
  }
}

void EvenOut(int zone, Layout* layout) {
  const double tolerance = layout->Tolerance(zone);
  if (!ShiftOnce(zone, tolerance, layout)) return;
  while (ShiftOnce(zone, tolerance / kEndToleranceDivisor, layout)) {
  }
}

void MergeCopysets(Layout* layout) {
  while (layout->copysets().size() > layout->max_copysets() && MergeOnce(layout)) {
  }
}

}  // namespace sextant::placement

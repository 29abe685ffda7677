// See choice.h.
#include "agent/placement/choice.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/prng.h"

namespace sextant::placement {
namespace {

// A copyset is about as empty as the emptiest if its mean load is within a quarter of the
// tolerance. A volume then keeps to few copysets, and the imbalance is too small to cause moves.
constexpr double kEmptyEnoughDivisor = 4;
// A new volume avoids nodes that are more than half the tolerance above the mean, because balancing
// is likely to take groups from them next.
constexpr double kTooFullDivisor = 2;
// A new group is still cheap to move while it has less than half of its expected bytes.
constexpr int64_t kNearlyEmptyDivisor = 2;

// Chooses two nodes in each zone. Space counts first, then the distance between the two, and then
// the lower `rank`.
template <typename Rank>
std::optional<Copyset> Compose(const Layout& layout, int64_t weight, const Rank& rank) {
  const Fleet& fleet = layout.fleet();
  std::vector<NodeId> six;
  for (int zone = 0; zone < quorum::kZones; ++zone) {
    std::vector<NodeId> nodes = fleet.NodesIn(zone);
    std::erase_if(nodes, [&fleet](NodeId node) { return !fleet.node(node).takes_segments(); });
    if (nodes.size() < 2) return std::nullopt;
    for (const bool is_second : {false, true}) {
      const auto best = std::ranges::min_element(nodes, {}, [&](NodeId node) {
        const int closeness =
            is_second ? Closeness(fleet.node(node), fleet.node(six.back())) : kApart;
        return std::tuple(layout.Headroom(node) < weight, closeness, rank(node));
      });
      six.push_back(*best);
      nodes.erase(best);
    }
  }
  const std::optional<Copyset> copyset = fleet.CopysetOf(six);
  SEXTANT_CHECK(copyset.has_value());
  return copyset;
}

// Returns the first candidate that is about as empty as the emptiest, or nullopt if none has space.
std::optional<Copyset> FirstEmptyEnough(const Layout& layout, int64_t weight,
                                        const std::vector<Copyset>& candidates) {
  const auto fits = [&](NodeId node) {
    return layout.fleet().node(node).takes_segments() && layout.Headroom(node) >= weight;
  };
  std::vector<std::pair<double, Copyset>> loads;
  for (const Copyset& each : candidates) {
    if (!std::ranges::all_of(each.nodes(), fits)) continue;
    double sum = 0;
    for (const NodeId node : each.nodes()) sum += layout.Load(node, weight);
    loads.emplace_back(sum / quorum::kMembers, each);
  }
  if (loads.empty()) return std::nullopt;
  double enough = std::ranges::min_element(loads)->first;
  for (int zone = 0; zone < quorum::kZones; ++zone) {
    enough += layout.Tolerance(zone) / kEmptyEnoughDivisor / quorum::kZones;
  }
  return std::ranges::find_if(loads, [enough](const auto& each) { return each.first <= enough; })
      ->second;
}

// The copysets with the fewest groups come first.
std::vector<Copyset> CopysetsInUse(const Layout& layout) {
  std::vector<std::pair<size_t, Copyset>> counted;
  for (const auto& [copyset, bundle] : layout.copysets()) {
    counted.emplace_back(bundle.items.size(), copyset);
  }
  std::sort(counted.begin(), counted.end());
  std::vector<Copyset> copysets;
  copysets.reserve(counted.size());
  for (const auto& each : counted) copysets.push_back(each.second);
  return copysets;
}

// A volume needs all its groups, so each further copyset adds to its risk. The volume's own
// copysets therefore come first, then the others in use, and a new one last.
std::optional<Copyset> ChooseForNewGroup(const Layout& layout, const Volume& volume, size_t pg) {
  const int64_t weight = WeightOf(volume, pg);
  std::vector<Copyset> candidates;
  for (size_t earlier = pg; earlier-- > 0;) {
    const std::optional<Copyset>& target = volume.groups[earlier].target;
    if (target && std::ranges::count(candidates, *target) == 0) candidates.push_back(*target);
  }
  for (const Copyset& each : CopysetsInUse(layout)) candidates.push_back(each);
  const std::optional<Copyset> emptiest =
      Compose(layout, weight, [&](NodeId node) { return layout.Load(node, weight); });
  if (emptiest.has_value() && layout.MayAddCopyset()) candidates.push_back(*emptiest);
  return FirstEmptyEnough(layout, weight, candidates);
}

}  // namespace

std::optional<Copyset> ChooseForNewVolume(Fleet fleet, const Policy& policy, VolumeId volume) {
  Layout layout(&fleet, policy);
  layout.CountStoredBytes();
  if (!layout.MayAddCopyset()) {
    if (const auto known = FirstEmptyEnough(layout, 0, CopysetsInUse(layout))) return known;
  }
  std::array<double, quorum::kZones> too_full{};
  for (int zone = 0; zone < quorum::kZones; ++zone) {
    too_full[zone] = layout.MeanLoad(zone) + layout.Tolerance(zone) / kTooFullDivisor;
  }
  // Chance decides among equals, so that a node has other partners in each of its copysets.
  return Compose(layout, 0, [&](NodeId node) {
    return std::tuple(layout.Load(node) > too_full[fleet.node(node).zone],
                      layout.CopysetsOf(node).size(), Prng(volume.value() + node.value()).Next());
  });
}

void PlaceNewGroups(Volume* volume, Layout* layout) {
  for (size_t pg = 0; pg < volume->groups.size(); ++pg) {
    Group& group = volume->groups[pg];
    if (group.target.has_value() || !group.members.has_value()) continue;
    const int64_t weight = WeightOf(*volume, pg);
    Copyset target = group.members->Afterwards();
    if (pg > 0) {
      const Group& before = volume->groups[pg - 1];
      // If the previous group was moving when the writer added this one, both get one target.
      const bool is_between = !layout->copysets().contains(target) && before.members.has_value() &&
                              before.target != before.members->nodes;
      if (is_between) target = before.target.value_or(target);
      const bool is_nearly_empty = static_cast<int64_t>(group.bytes) < weight / kNearlyEmptyDivisor;
      if (layout->policy().balances && is_nearly_empty) {
        target = ChooseForNewGroup(*layout, *volume, pg).value_or(target);
      }
    }
    layout->Assign({&group, weight}, target);
  }
}

}  // namespace sextant::placement

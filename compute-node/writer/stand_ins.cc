// See stand_ins.h.
#include "compute-node/writer/stand_ins.h"

#include <algorithm>
#include <utility>

namespace sextant::compute {
namespace {

constexpr size_t kMaxChanges = 2;  // of the whole volume at a time
// What was asked for and has not begun by then never will.
constexpr absl::Duration kPatience = absl::Seconds(30);

bool IsBeingReplaced(const volume::Membership& group, const std::string& node) {
  return std::any_of(
      group.changes.begin(), group.changes.end(),
      [&](const volume::MemberChange& change) { return group.members[change.from].node == node; });
}

bool IsMember(const volume::Membership& group, const std::string& node) {
  return group.SlotOf(node).has_value();
}

const StandIns::Node* NodeNamed(const std::vector<StandIns::Node>& nodes, const std::string& name) {
  const auto found = std::ranges::find_if(
      nodes, [&](const StandIns::Node& node) { return node.member.node == name; });
  return found == nodes.end() ? nullptr : &*found;
}

}  // namespace

bool StandIns::IsAbsentFor(const std::string& node, absl::Duration time, Instant now) const {
  const auto since = absent_since_.find(node);
  return since != absent_since_.end() && now - since->second >= time;
}

bool StandIns::IsMissing(const Node& node, PgId pg) const {
  return !node.is_up || (lost_after_ > absl::ZeroDuration() && node.lost.contains(pg));
}

size_t StandIns::CountChanges(const volume::Membership& group) const {
  return static_cast<size_t>(
      std::ranges::count_if(group.changes, [&](const volume::MemberChange& change) {
        return picks_spares_ || group.members[change.from] == group.members[change.to];
      }));
}

std::vector<StandIns::Step> StandIns::Look(Instant now, const std::vector<Node>& nodes,
                                           const std::vector<volume::Membership>& groups,
                                           const std::vector<quorum::SlotSet>& well) {
  for (const Node& node : nodes) {
    if (node.is_up && (node.lost.empty() || lost_after_ == absl::ZeroDuration())) {
      absent_since_.erase(node.member.node);
    } else {
      absent_since_.try_emplace(node.member.node, now);
    }
  }
  if (after_ == absl::ZeroDuration()) return {};
  std::vector<Step> steps = Undo(now, nodes, groups);
  size_t changes = 0;
  for (const volume::Membership& group : groups) changes += CountChanges(group);
  for (uint32_t i = 0; i < groups.size() && changes < kMaxChanges; ++i) {
    const volume::Membership& group = groups[i];
    if (!group.changes.empty() || !group.Sets().IsWriteQuorum(well[i])) continue;
    std::optional<Step> step = Due(now, PgId(i), nodes, groups);
    if (!step) continue;
    // The writer undoes a node's replacement by itself if the segment turns up.
    begun_.erase(PgId(i));
    if (step->to != step->from) begun_[PgId(i)] = {step->from, now};
    steps.push_back(*std::move(step));
    ++changes;
  }
  return steps;
}

std::optional<StandIns::Step> StandIns::Due(Instant now, PgId pg, const std::vector<Node>& nodes,
                                            const std::vector<volume::Membership>& groups) const {
  const volume::Membership& group = groups[pg.value()];
  for (const quorum::Slot slot : group.ActiveSlots()) {
    const volume::Member& from = group.members[slot];
    if (!absent_since_.contains(from.node)) continue;
    const Node* node = NodeNamed(nodes, from.node);
    if (node == nullptr || !IsMissing(*node, pg)) continue;
    if (!node->is_up && !picks_spares_) continue;
    if (!IsAbsentFor(from.node, node->is_up ? lost_after_ : after_, now)) continue;
    std::string to = node->is_up ? from.node : SpareFor(from, group, nodes, groups);
    if (!to.empty()) return Step{pg, from.node, std::move(to)};
  }
  return std::nullopt;
}

std::vector<StandIns::Step> StandIns::Undo(Instant now, const std::vector<Node>& nodes,
                                           const std::vector<volume::Membership>& groups) {
  std::vector<Step> steps;
  std::erase_if(begun_, [&](const auto& entry) {
    const auto& [pg, begun] = entry;
    const bool is_under_way = IsBeingReplaced(groups[pg.value()], begun.from);
    if (!is_under_way) return now - begun.at >= kPatience;
    if (IsMissing(*NodeNamed(nodes, begun.from), pg)) return false;
    steps.push_back({pg, begun.from, ""});
    return true;
  });
  return steps;
}

std::string StandIns::SpareFor(const volume::Member& from, const volume::Membership& group,
                               const std::vector<Node>& nodes,
                               const std::vector<volume::Membership>& groups) const {
  std::string best;
  size_t least = 0;
  for (const Node& node : nodes) {
    const volume::Member& spare = node.member;
    if (!node.is_listed) continue;
    if (!node.is_up || spare.zone != from.zone || IsMember(group, spare.node)) continue;
    const auto load = static_cast<size_t>(std::count_if(
        groups.begin(), groups.end(),
        [&](const volume::Membership& other) { return IsMember(other, spare.node); }));
    if (!best.empty() && load >= least) continue;
    best = spare.node;
    least = load;
  }
  return best;
}

}  // namespace sextant::compute

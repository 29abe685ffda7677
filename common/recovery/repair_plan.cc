// See repair_plan.h.
#include "common/recovery/repair_plan.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/volume/region_claim.h"

namespace sextant::compute {
namespace {

using quorum::Slot;
using quorum::SlotSet;
using volume::Membership;

SlotSet SlotsOfNode(const Membership& membership, const std::string& node) {
  SlotSet slots;
  for (const Slot slot : membership.ActiveSlots()) {
    if (membership.members[slot].node == node) slots.Insert(slot);
  }
  return slots;
}

// The membership that consists of `set` alone.
Membership Reduced(Membership membership, SlotSet set) {
  membership.base = set;
  membership.changes.clear();
  for (size_t slot = 0; slot < membership.members.size(); ++slot) {
    if (!set.Contains(static_cast<Slot>(slot))) membership.members[slot] = {};
  }
  while (membership.members.back().node.empty()) membership.members.pop_back();
  return membership;
}

// The slot in which `node` can join `set`. An empty segment never gets a slot that its node has in
// the old membership, where it would pass for the segment that was lost.
std::optional<Slot> SlotFor(const std::string& node, const protocol::SegmentStatus* held,
                            const Membership& old, SlotSet set) {
  const SlotSet own = SlotsOfNode(old, node);
  for (Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
    if (set.Contains(slot) || own.Contains(slot)) continue;
    if (held == nullptr || held->slot == slot) return slot;
  }
  return std::nullopt;
}

// The nodes of a zone that are no members of a group take turns by the group's number.
std::optional<std::string> SpareOf(PgId pg, const Membership& membership, const std::string& zone,
                                   const NodeAnswers& nodes) {
  std::vector<std::string> spares;
  for (const auto& [node, status] : nodes) {
    if (status.zone == zone && !membership.SlotOf(node)) spares.push_back(node);
  }
  if (spares.empty()) return std::nullopt;
  return spares[pg.value() % spares.size()];
}

std::vector<Swap> SwapsOf(SegmentId group, const Membership& old, SlotSet set, Slot lost,
                          const NodeAnswers& nodes) {
  SlotSet kept = set;
  kept.Erase(lost);
  const std::optional<std::string> spare = SpareOf(group.pg, old, old.members[lost].zone, nodes);
  std::vector<Swap> swaps;
  for (const auto& [node, status] : nodes) {
    if (status.zone != old.members[lost].zone) continue;
    if (SlotsOfNode(old, node).Intersect(kept).size() > 0) continue;
    const protocol::SegmentStatus* held = FindSegment(status, group);
    const std::optional<Slot> slot = SlotFor(node, held, old, set);
    if (!slot) continue;
    Membership members = old;
    members.members.resize(quorum::kMaxSlots);
    members.members[*slot] = {node, status.zone};
    SlotSet next = kept;
    next.Insert(*slot);
    const bool goes_first = node == spare && held == nullptr;
    swaps.insert(goes_first ? swaps.begin() : swaps.end(),
                 {Reduced(std::move(members), next), slot, status.directory, held != nullptr});
  }
  return swaps;
}

// The member's own node if it is back without the segment, or else a spare of its zone.
std::optional<std::string> SuccessorOf(const GroupCopies& group, Slot lost,
                                       const NodeAnswers& nodes) {
  const volume::Member& member = group.membership.members[lost];
  if (nodes.contains(member.node)) return member.node;
  return SpareOf(group.id.pg, group.membership, member.zone, nodes);
}

// The absent members that no candidate is about to replace.
std::vector<Slot> Unreplaced(const GroupCopies& group) {
  std::vector<Slot> slots;
  for (const Slot slot : group.membership.ActiveSlots()) {
    const auto& changes = group.membership.changes;
    if (!group.membership.base.Contains(slot) || group.present.Contains(slot)) continue;
    if (std::ranges::count(changes, slot, &volume::MemberChange::from) == 0) slots.push_back(slot);
  }
  return slots;
}

std::optional<Replacement> NextOf(const GroupCopies& group, const NodeAnswers& nodes,
                                  const NodeNames& lost) {
  const Membership& membership = group.membership;
  for (const volume::MemberChange& change : membership.changes) {
    const std::string& to = membership.members[change.to].node;
    if (lost.contains(to) && !nodes.contains(to)) {
      return Replacement{group.id.pg, membership.members[change.from].node, ""};
    }
  }
  const bool has_free_slot = membership.ActiveSlots().size() < quorum::kMaxSlots;
  for (const Slot slot : Unreplaced(group)) {
    const std::string& from = membership.members[slot].node;
    if (!has_free_slot || !lost.contains(from)) continue;
    if (auto to = SuccessorOf(group, slot, nodes)) return Replacement{group.id.pg, from, *to};
  }
  return std::nullopt;
}

absl::Status NoPlace(PgId pg, const NodeNames& absent) {
  return absl::FailedPreconditionError(Text("there is no place for a new copy of protection group ",
                                            pg, ": start ", JoinNames(absent, " or "),
                                            " with an empty data directory, or add a storage node "
                                            "in the same zone (a machine, or --spare-node)"));
}

}  // namespace

std::optional<Swap> PlanSwap(SegmentId group, const Membership& membership, SlotSet present,
                             const NodeAnswers& nodes) {
  const quorum::QuorumSets sets = membership.Sets();
  const SlotSet set =
      std::ranges::max(sets.sets(), {}, [&](SlotSet one) { return one.Intersect(present).size(); });
  if (set.Intersect(present).size() >= quorum::kWriteQuorum) {
    return Swap{.members = Reduced(membership, set)};
  }
  std::vector<Swap> swaps;
  for (const Slot lost : membership.ActiveSlots()) {
    if (!set.Contains(lost) || present.Contains(lost)) continue;
    for (Swap& swap : SwapsOf(group, membership, set, lost, nodes))
      swaps.push_back(std::move(swap));
  }
  if (swaps.empty()) return std::nullopt;
  // First what an interrupted repair has copied, then a member's own node, then a spare.
  return std::ranges::max(swaps, {}, [&](const Swap& swap) {
    const std::string& node = swap.members.members[swap.newcomer.value_or(0)].node;
    return std::tuple(swap.has_segment, membership.SlotOf(node).has_value());
  });
}

absl::Status CheckRepairable(const Survey& survey, const NodeAnswers& nodes) {
  for (const auto& [slot, segment] : survey.groups.front().segments) {
    if (!volume::ReplacementOf(segment.writer)) continue;
    return absl::FailedPreconditionError(
        "another region has replaced this one: save its data with `sextant volume export`, then "
        "run `sextant region rejoin`");
  }
  if (survey.is_mirror && survey.HasWriteQuorum()) {
    return absl::FailedPreconditionError(
        "this region follows another one and has a write quorum: use `sextant segment replace` for "
        "its lost members");
  }
  if (survey.is_mirror) {
    return absl::FailedPreconditionError(
        "this region follows another one and cannot be repaired from its own copies: `sextant "
        "region rejoin` rebuilds it from the region that writes");
  }
  if (const absl::Status read = survey.CheckReadQuorum(); !read.ok()) {
    return absl::FailedPreconditionError(read.message());
  }
  for (const GroupCopies& group : survey.groups) {
    if (group.HasWriteQuorum() || PlanSwap(group.id, group.membership, group.present, nodes)) {
      continue;
    }
    return NoPlace(group.id.pg, group.AbsentNodes());
  }
  return absl::OkStatus();
}

absl::Status CheckPlaces(const Survey& survey, const NodeAnswers& nodes) {
  for (const GroupCopies& group : survey.groups) {
    if (group.membership.members.empty()) continue;
    for (const Slot slot : Unreplaced(group)) {
      if (SuccessorOf(group, slot, nodes)) continue;
      return NoPlace(group.id.pg, {group.membership.members[slot].node});
    }
  }
  return absl::OkStatus();
}

NodeNames NodesToDeclare(const Survey& survey, const NodeNames& silent) {
  // A silent spare matters only to a repair from a read quorum: it could know newer members.
  NodeNames nodes = survey.HasWriteQuorum() ? NodeNames() : silent;
  for (const GroupCopies& group : survey.groups) {
    const Membership& membership = group.membership;
    if (membership.members.empty()) continue;
    for (const Slot slot : membership.ActiveSlots()) {
      const std::string& node = membership.members[slot].node;
      const bool is_being_created =
          group.HasWriteQuorum() && !membership.base.Contains(slot) && !silent.contains(node);
      if (!group.present.Contains(slot) && !is_being_created) nodes.insert(node);
    }
  }
  return nodes;
}

std::vector<Replacement> NextReplacements(const Survey& survey, const NodeAnswers& nodes,
                                          const NodeNames& lost, size_t limit) {
  const auto is_changing = [](const GroupCopies& group) {
    return !group.membership.changes.empty();
  };
  auto changing = static_cast<size_t>(std::ranges::count_if(survey.groups, is_changing));
  std::vector<Replacement> steps;
  for (const GroupCopies& group : survey.groups) {
    if (!group.HasWriteQuorum() || (changing >= limit && !is_changing(group))) continue;
    std::optional<Replacement> step = NextOf(group, nodes, lost);
    if (!step) continue;
    steps.push_back(*std::move(step));
    if (!is_changing(group)) ++changing;
  }
  return steps;
}

}  // namespace sextant::compute

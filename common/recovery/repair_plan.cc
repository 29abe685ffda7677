// See repair_plan.h.
#include "common/recovery/repair_plan.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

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

// A node that can take the place of a lost member.
struct Place {
  Slot lost = 0;  // in the old membership
  Slot slot = 0;
  std::string node;
  Swap::Newcomer newcomer;
};

// `next`: the new membership so far. Only the lost member itself may have to leave it yet.
std::vector<Place> PlacesFor(SegmentId group, const Membership& old, const Membership& next,
                             Slot lost, const NodeAnswers& nodes) {
  const volume::Member& member = old.members[lost];
  const std::optional<std::string> spare = SpareOf(group.pg, old, member.zone, nodes);
  std::vector<Place> places;
  for (const auto& [node, status] : nodes) {
    if (status.zone != member.zone) continue;
    const std::optional<Slot> taken = next.SlotOf(node);
    if (taken && (taken != lost || node != member.node)) continue;
    const protocol::SegmentStatus* held = FindSegment(status, group);
    const std::optional<Slot> slot = SlotFor(node, held, old, next.base);
    if (!slot) continue;
    const bool goes_first = node == spare && held == nullptr;
    places.insert(goes_first ? places.begin() : places.end(),
                  {lost, *slot, node, {status.directory, held != nullptr}});
  }
  return places;
}

// First what an interrupted repair has copied, then a member's own node, then a spare.
std::optional<Place> BestPlace(SegmentId group, const Membership& old, const Membership& next,
                               SlotSet lost, const NodeAnswers& nodes) {
  std::vector<Place> places;
  for (const Slot slot : old.ActiveSlots()) {
    if (!lost.Contains(slot)) continue;
    std::ranges::move(PlacesFor(group, old, next, slot, nodes), std::back_inserter(places));
  }
  if (places.empty()) return std::nullopt;
  return std::ranges::max(places, {}, [&old](const Place& place) {
    return std::tuple(place.newcomer.has_segment, old.SlotOf(place.node).has_value());
  });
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

absl::Status NoPlace(PgId pg, const NodeNames& absent, const char* separator = " or ") {
  return absl::FailedPreconditionError(Text("there is no place for a new copy of protection group ",
                                            pg, ": start ", JoinNames(absent, separator),
                                            " with an empty data directory, or add a storage node "
                                            "in the same zone (a machine, or --spare-node)"));
}

}  // namespace

std::optional<Swap> PlanSwap(SegmentId group, const Membership& membership, SlotSet present,
                             const NodeAnswers& nodes) {
  const quorum::QuorumSets sets = membership.Sets();
  const SlotSet set =
      std::ranges::max(sets.sets(), {}, [&](SlotSet one) { return one.Intersect(present).size(); });
  const SlotSet kept = set.Intersect(present);
  SlotSet lost = SlotSet::FromBits(set.bits() ^ kept.bits());
  Swap swap{.members = Reduced(membership, set)};
  if (kept.size() >= quorum::kWriteQuorum) return swap;
  // Less than a read quorum may have missed whole epochs. A lost member that returned could then
  // hold records that no truncation annuls, so none of them stays.
  const bool replaces_all = !sets.IsReadQuorum(present);
  Membership& next = swap.members;
  if (replaces_all) next.base = kept;
  next.members.resize(quorum::kMaxSlots);
  do {
    const std::optional<Place> place = BestPlace(group, membership, next, lost, nodes);
    if (!place) return std::nullopt;
    lost.Erase(place->lost);
    if (!replaces_all) next.base.Erase(place->lost);
    next.base.Insert(place->slot);
    next.members[place->slot] = {place->node, membership.members[place->lost].zone};
    swap.newcomers[place->slot] = place->newcomer;
  } while (replaces_all && lost.size() > 0);
  next = Reduced(next, next.base);
  return swap;
}

absl::Status CheckRepairable(const Survey& survey, const NodeAnswers& nodes, bool is_last_resort) {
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
  const absl::Status read = is_last_resort ? survey.CheckEveryGroup() : survey.CheckReadQuorum();
  if (!read.ok()) return absl::FailedPreconditionError(read.message());
  for (const GroupCopies& group : survey.groups) {
    if (group.HasWriteQuorum() || PlanSwap(group.id, group.membership, group.present, nodes)) {
      continue;
    }
    const bool needs_all = !group.membership.Sets().IsReadQuorum(group.present);
    return NoPlace(group.id.pg, group.AbsentNodes(), needs_all ? " and " : " or ");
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

// See membership_checker.h.
#include "tests/simulation/check/membership_checker.h"

#include <algorithm>

#include "common/recovery/provisional.h"

namespace sextant::simulation {
namespace {

bool HaveSetInCommon(const volume::Membership& a, const volume::Membership& b) {
  const quorum::QuorumSets sets_of_a = a.Sets(), sets_of_b = b.Sets();
  return std::ranges::any_of(sets_of_a.sets(), [&](quorum::SlotSet set) {
    return std::ranges::find(sets_of_b.sets(), set) != sets_of_b.sets().end();
  });
}

// Whether `next` is one set of `before` with at most one other member, so that their write quorums
// meet.
bool IsOneExchangeAway(const volume::Membership& before, const volume::Membership& next) {
  const quorum::QuorumSets sets = before.Sets();
  return next.changes.empty() && std::ranges::any_of(sets.sets(), [&](quorum::SlotSet set) {
           return std::ranges::count_if(next.ActiveSlots(), [&](quorum::Slot slot) {
                    return set.Contains(slot) && before.members[slot] == next.members[slot];
                  }) >= quorum::kMembers - 1;
         });
}

}  // namespace

void MembershipChecker::Durable(NodeNo node, const storage::StoreWrite& write) {
  for (const SegmentId segment : write.dropped_segments) {
    const bool is_begun_anew = std::ranges::any_of(
        write.states, [&](const storage::SegmentState& state) { return state.segment == segment; });
    if (!is_begun_anew) CheckDrop(node, segment.pg);
  }
  for (const storage::SegmentState& state : write.states) {
    groups_[state.segment.pg].segments[node] = {state.slot, state.membership.epoch};
    const volume::Geometry& geometry = state.descriptor.geometry;
    if (geometries_.emplace(geometry.epoch, geometry).first->second != geometry) {
      sim_.Violate("I10", "two geometries ", geometry.epoch);
    }
    if (compute::IsProvisional(state.membership)) {
      CheckOverruled(state.segment.pg, state.membership);
    } else {
      Told(state.segment.pg, state.membership);
    }
    if (state.segment.pg == PgId(0)) CheckConfirmed(state.descriptor);
  }
}

// Every write quorum of a provisional membership must contain a member that knows a newer one.
void MembershipChecker::CheckOverruled(PgId pg, const volume::Membership& provisional) {
  const quorum::SlotSet newer = facts_.index.WhereEver(
      pg, provisional,
      [&](const DurableIndex::Copy& copy) { return copy.told > provisional.epoch; });
  if (facts_.has_repair && HasOfEverySet(provisional, newer, quorum::kReadQuorum)) return;
  sim_.Violate("I10", "pg ", pg, ": provisional membership ",
               volume::FormatMembershipEpoch(provisional.epoch), " is stored while only ",
               newer.size(), " of its members overrule it");
}

void MembershipChecker::CheckConfirmed(const volume::Descriptor& descriptor) {
  if (descriptor.confirmed_by == VolumeEpoch()) return;
  for (PgId pg(1); pg.value() < descriptor.geometry.pg_count; pg = pg.Next()) {
    if (facts_.index.HasMembers(pg) &&
        volume::MakerOf(facts_.index.InEffect(pg).epoch) >= descriptor.confirmed_by) {
      continue;
    }
    sim_.Violate("I10", "writer ", descriptor.confirmed_by, " confirmed pg ", pg,
                 " before a membership of its own was in effect there");
  }
}

void MembershipChecker::Told(PgId pg, const volume::Membership& membership) {
  Group& group = groups_[pg];
  const auto [known, is_new] = group.seen.emplace(membership.epoch, membership);
  if (known->second != membership) {
    sim_.Violate("I10", "pg ", pg, " has two memberships ",
                 volume::FormatMembershipEpoch(membership.epoch));
  }
  if (is_new && facts_.index.IsPartOfVolume(pg) && known != group.seen.begin() &&
      membership.base != std::prev(known)->second.base) {
    CheckHeld(pg, membership);
    // Members that were known before are only taken over, which a repair does on three of them.
    const bool is_taken_over = std::any_of(group.seen.begin(), known, [&](const auto& earlier) {
      return earlier.second.base == membership.base && earlier.second.members == membership.members;
    });
    if (facts_.has_repair && !is_taken_over) CheckFenced(pg, membership);
  }
  const volume::Membership& in_effect = facts_.index.InEffect(pg);
  if (in_effect == group.in_effect) return;
  // A group that is only being added may have been begun before, by somebody else.
  const bool is_first = group.in_effect.members.empty() || !facts_.index.IsPartOfVolume(pg);
  const bool is_repaired =
      facts_.has_repair && !is_first && IsOneExchangeAway(group.in_effect, in_effect);
  if (!is_first && !is_repaired && !HaveSetInCommon(in_effect, group.in_effect)) {
    sim_.Violate("I10", "pg ", pg, ": memberships ",
                 volume::FormatMembershipEpoch(group.in_effect.epoch), " and ",
                 volume::FormatMembershipEpoch(in_effect.epoch),
                 " came into effect one after the other and share no set");
  }
  if (is_repaired && !HaveSetInCommon(in_effect, group.in_effect))
    sim_.Count(Rare::kVolumeRepaired);
  if (in_effect.changes.size() == 2) sim_.Count(Rare::kTwoChangesInEffect);
  if (!is_first && in_effect.base != group.in_effect.base) sim_.Count(Rare::kChangeFinished);
  if (in_effect.changes.size() < group.in_effect.changes.size() &&
      in_effect.base == group.in_effect.base) {
    sim_.Count(Rare::kChangeUndone);
  }
  sim_.Tell("pg ", pg, ": membership ", volume::FormatMembershipEpoch(in_effect.epoch),
            " is in effect, base ", in_effect.base.bits(), ", ", in_effect.changes.size(),
            " changes");
  Join(in_effect, is_first, &group);
  group.in_effect = in_effect;
}

void MembershipChecker::Join(const volume::Membership& in_effect, bool is_first, Group* group) {
  if (is_first) group->joined.clear();
  for (const quorum::Slot slot : in_effect.ActiveSlots()) {
    if (is_first) {
      group->joined[slot] = MembershipEpoch();
    } else if (!group->in_effect.IsActive(slot) ||
               group->in_effect.members[slot].node != in_effect.members[slot].node) {
      group->joined[slot] = in_effect.epoch;
    }
  }
}

// One of the six leaves: those that remain must hold, by themselves, all that was acknowledged.
void MembershipChecker::CheckHeld(PgId pg, const volume::Membership& membership) {
  for (const auto& [lsn, record] : facts_.history.records()) {
    if (lsn > acked_) break;
    if (facts_.geometry.PgOf(record.page) != pg) continue;
    if (facts_.history.IsAnnulled(lsn, record.epoch)) continue;
    const quorum::SlotSet holders = facts_.index.Holders(pg, membership, lsn);
    if (holders.Intersect(membership.base).size() >= quorum::kWriteQuorum) continue;
    return sim_.Violate(
        "I10", "pg ", pg, ": membership ", volume::FormatMembershipEpoch(membership.epoch),
        " exchanged a member while LSN ", lsn, " was on ", holders.size(), " of those that remain");
  }
}

// Members that were declared lost may hold everything and never return. So a repair must have
// fenced a write quorum of the new members, the new copy among them, before it lets them count.
void MembershipChecker::CheckFenced(PgId pg, const volume::Membership& membership) {
  const VolumeEpoch maker = volume::MakerOf(membership.epoch);
  const quorum::SlotSet fenced = facts_.index.WhereEver(
      pg, membership, [maker](const DurableIndex::Copy& copy) { return copy.sealed >= maker; });
  if (fenced.Intersect(membership.base).size() >= quorum::kWriteQuorum) return;
  sim_.Violate("I10", "pg ", pg, ": membership ", volume::FormatMembershipEpoch(membership.epoch),
               " exchanged a member while ", fenced.size(), " of its members were fenced");
}

void MembershipChecker::CheckDrop(NodeNo node, PgId pg) {
  Group& group = groups_[pg];
  const auto dropped = group.segments.extract(node);
  if (dropped.empty()) return;
  const auto [slot, told] = dropped.mapped();
  const volume::Membership& in_effect = facts_.index.InEffect(pg);
  sim_.Count(Rare::kSegmentDropped);
  if (!in_effect.IsActive(slot)) return;
  const auto named = facts_.index.nodes.find(in_effect.members[slot].node);
  if (named == facts_.index.nodes.end() || named->second != node) return;
  // Its node has left and come back to the slot: nothing that the segment said in its former time
  // counts, and nobody counts it anew before it was told (docs/design/membership.md, "Membership").
  if (told < group.joined[slot]) return;
  sim_.Violate("I10", "node ", node, " dropped its segment of pg ", pg, ", which counts in ",
               volume::FormatMembershipEpoch(in_effect.epoch));
}

void MembershipChecker::CommitAcked(ComputeNo compute, VolumeEpoch epoch, Lsn commit) {
  acked_ = std::max(acked_, commit);
}

void MembershipChecker::AckLeft(NodeNo node, const protocol::AppendAck& ack) {
  if (ack.status.ok()) CheckVote(node, ack.segment.pg);
}

void MembershipChecker::RaiseAnswered(NodeNo node, const protocol::RaiseEpochRequest& request,
                                      const absl::StatusOr<protocol::SegmentStatus>& reply) {
  if (reply.ok()) CheckVote(node, request.segment.pg);
}

// Every answer may count for a quorum. Beyond the budget all disks may be gone, and the volume new.
void MembershipChecker::CheckVote(NodeNo node, PgId pg) {
  const DurableIndex::Copy& copy = facts_.index.At(node, pg);
  if (!(copy.is_wiped || copy.is_amnesiac) || facts_.is_beyond_budget) return;
  sim_.Violate("I11", "node ", node, " pg ", pg,
               " answers in the place that it had before its disk was lost");
}

}  // namespace sextant::simulation

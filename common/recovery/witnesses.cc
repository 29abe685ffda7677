// See witnesses.h.
#include "common/recovery/witnesses.h"

#include <algorithm>

namespace sextant::compute {

Testimony TestimonyOf(const protocol::SegmentStatus& status) {
  // A damaged log that does not say how much it had may have had anything.
  const bool is_unbounded = status.is_damaged && status.may_have_had == Lsn();
  return {.scl = status.scl,
          .may_have_had = is_unbounded ? protocol::kAnyLsn : status.may_have_had,
          .is_damaged = status.is_damaged,
          .known_vdl = status.known_vdl,
          .pg_lsn_at_vdl = status.pg_lsn_at_vdl,
          .is_copy = status.is_copy};
}

Testimony MirrorTestimonyOf(const protocol::SegmentStatus& status) {
  return {.scl = status.scl,
          .may_have_had = status.is_damaged ? protocol::kAnyLsn : Lsn(),
          .is_damaged = status.is_damaged};
}

quorum::SlotSet WitnessesOf(const Testimonies& members, quorum::SlotSet base, Lsn held) {
  quorum::SlotSet heard;
  Lsn covered = held;
  for (const auto& [slot, member] : members) {
    heard.Insert(slot);
    // The group has no record between its last LSN at a VDL and that VDL.
    if (member.pg_lsn_at_vdl <= held) covered = std::max(covered, member.known_vdl);
  }
  // Every power cut tears last frames. They are taken for torn if nobody is left who could have
  // them, and nobody knows that it has lost as much.
  const auto has_lost_more = [covered](const auto& member) {
    return member.second.is_damaged && member.second.may_have_had > covered;
  };
  const bool are_doubts_tears =
      heard.Intersect(base) == base && std::ranges::none_of(members, has_lost_more);
  // A cluster that was copied as a whole has no other history than that of its copies.
  const bool are_all_copies =
      std::ranges::all_of(members, [](const auto& member) { return member.second.is_copy; });
  quorum::SlotSet witnesses;
  for (const auto& [slot, member] : members) {
    const bool is_covered = member.may_have_had <= covered && (!member.is_copy || are_all_copies);
    if (member.scl <= held && (is_covered || are_doubts_tears)) witnesses.Insert(slot);
  }
  return witnesses;
}

}  // namespace sextant::compute

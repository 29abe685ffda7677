// The part of Writer (writer.h) for members in copied data directories (admissions.h), and for
// members that are ahead of the volume.
#include "compute-node/writer/writer.h"

namespace sextant::compute {

// Before anything else is done with a member's status.
void Writer::Examine(MemberAddress member, const protocol::SegmentStatus& status,
                     bool is_connected) {
  if (NodeAt(member).empty() || status.slot != member.slot) return admissions_.Learn(status);
  ahead_.Check(member, NodeAt(member), status, {volume_.writer, volume_.truncations, head_});
  const bool was_copy = admissions_.Awaits(member);
  admissions_.Heard(member, status, is_connected, buffer_.last_sealed(member.pg));
  if (admissions_.Awaits(member)) {
    acks_[member.pg.value()].Discount(member.slot);
    if (member.pg == kGuardPg) guard_.EndLease(member.slot);
  }
  if (!sessions_.IsAnswerToClaim(status)) return;
  admissions_.Confirmed(member, status);
  if (was_copy && !admissions_.Awaits(member) && sessions_.IsUp(member)) Stream(member, status.scl);
}

void Writer::AdmitCopies(PgId pg) {
  if (is_fenced_ || !admissions_.Awaits(pg)) return;
  quorum::SlotSet up, down;
  for (const auto& [slot, node] : membership_duties_[pg.value()].counted) {
    const MemberAddress member{pg, slot};
    if (sessions_.IsUp(member)) up.Insert(slot);
    if (sessions_.state(member) == MemberState::kDown || IsLost(member)) down.Insert(slot);
  }
  const quorum::SlotSet to_ask =
      admissions_.Pursue(pg, changers_[pg.value()].CountingSets(), up, down, now_);
  for (quorum::Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
    if (to_ask.Contains(slot)) SendClaim({pg, slot});
  }
}

}  // namespace sextant::compute

// The part of Writer (writer.h) for members in copied data directories (admissions.h), and for
// members that are ahead of the volume.
#include "compute-node/writer/writer.h"

namespace sextant::compute {

// Before anything else is done with a member's status.
void Writer::Examine(MemberAddress member, const protocol::SegmentStatus& status,
                     bool is_connected) {
  if (NodeAt(member).empty() || status.slot != member.slot) return members_.Learn(status);
  const bool is_admitted =
      members_.Examine(member, status, is_connected, buffer_.last_sealed(member.pg), head_);
  if (members_.IsCopy(member) && member.pg == kGuardPg) guard_.EndLease(member.slot);
  if (is_admitted) Stream(member, status.scl);
}

void Writer::AdmitCopies(PgId pg) {
  if (is_fenced_ || !members_.admissions().Awaits(pg)) return;
  const quorum::SlotSet to_ask =
      members_.PursueAdmissions(pg, changers_[pg.value()].CountingSets(), now_);
  for (quorum::Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
    if (to_ask.Contains(slot)) SendClaim({pg, slot});
  }
}

}  // namespace sextant::compute

// TailReader: reads one protection group's records above the known VDL, from any member that can.
// Core.
//
// Part of recovery (recovery.h, kReadTail). The members are fenced and know every truncation. The
// tail is complete when a read quorum of them are its witnesses (witnesses.h). Replies are
// recognised by their contents (the PG chain), so late and repeated ones do no harm.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "common/log/lsn.h"
#include "common/protocol/storage_messages.h"
#include "common/quorum/quorum.h"
#include "common/recovery/tail_analysis.h"
#include "common/recovery/witnesses.h"
#include "common/volume/membership.h"

namespace sextant::compute {

class TailReader {
 public:
  explicit TailReader(Lsn known_vdl, const volume::Membership& membership = {})
      : sets_(membership.Sets()),
        base_(membership.base),
        known_vdl_(known_vdl),
        cursor_(known_vdl) {}

  // Or what is newly known of it.
  void AddMember(quorum::Slot slot, const Testimony& testimony);
  // What the member answered to a read. Progress or not is told by IsDone and NextRead.
  void Read(quorum::Slot slot, const protocol::ReadLogReply& reply);
  // It does not answer: others first.
  void Failed(quorum::Slot slot);
  // DATA_LOSS: it cannot show what it had.
  void Damaged(quorum::Slot slot);

  // What was read has a read quorum of witnesses, and nobody who still answers holds more.
  bool IsDone() const;
  // It would have them once everything is read.
  bool HasWitnesses() const;
  // The members that may have had more than any of them holds.
  quorum::SlotSet Doubtful() const;
  // Where to read next: (after, through] from `slot`.
  struct NextRead {
    quorum::Slot slot;
    Lsn after;
    Lsn through;
  };
  std::optional<NextRead> Next() const;
  // Read through here so far.
  Lsn cursor() const { return cursor_; }
  PgTail Take();

 private:
  // The highest SCL of a member, among those at or below `limit`.
  Lsn HighestScl(Lsn limit = protocol::kAnyLsn) const;
  // The group's last LSN that was read, or that lies below the known VDL.
  Lsn Held() const { return headers_.empty() ? HighestScl(cursor_) : cursor_; }
  bool IsComplete(Lsn held) const;

  quorum::QuorumSets sets_;
  quorum::SlotSet base_;
  Lsn known_vdl_;
  Lsn cursor_;
  Testimonies members_;
  std::array<int, quorum::kMaxSlots> failures_ = {};
  std::vector<log::RecordHeader> headers_;
};

}  // namespace sextant::compute

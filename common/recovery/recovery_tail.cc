// The part of Recovery (recovery.h) between the fence and the truncation: it reads the tail of the
// log, finds the durable point, and writes the tail back to a write quorum.
#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/recovery/provisional.h"
#include "common/recovery/recovery.h"

namespace sextant::compute {

// --- read the tail

// No witnesses vouch for a last resort's groups, so it follows the volume's links through all the
// log that is kept.
Lsn Recovery::TailStartOf(const protocol::SegmentStatus& status) const {
  return IsLastResort() ? status.log_start : std::max(status.known_vdl, status.copy_goal.vdl);
}

void Recovery::BeginReadTail() {
  phase_ = Phase::kReadTail;
  known_vdl_ = Lsn();
  for (const auto& [member, status] : fenced_statuses_) {
    known_vdl_ = std::max(known_vdl_, TailStartOf(status));
  }
  if (options_.adoption) {
    if (IsFenceOutdated()) {
      known_before_fence_ = known_vdl_;
      return BeginFence();
    }
    known_vdl_ = known_before_fence_;
  }
  if (IsCopyHalfBegun()) return Doubt();
  tails_.clear();
  for (const volume::Membership& membership : found_.memberships) {
    tails_.emplace_back(known_vdl_, membership);
  }
  for (const auto& [member, status] : fenced_statuses_) AddToTail(member, status);
  book_.Clear();
}

void Recovery::AddToTail(MemberAddress member, const protocol::SegmentStatus& status) {
  Testimony said = options_.adoption ? MirrorTestimonyOf(status) : TestimonyOf(status);
  // GoesOnCopying judges whether a region that followed has all that it was told of.
  if (options_.takes_region) said.known_vdl = said.pg_lsn_at_vdl = Lsn();
  if (IsAhead(status)) said = {.scl = Lsn(), .may_have_had = protocol::kAnyLsn, .is_damaged = true};
  tails_[member.pg.value()].AddMember(member.slot, said);
}

bool Recovery::IsTailRead(PgId pg) const {
  const TailReader& tail = tails_[pg.value()];
  if (!IsLastResort()) return tail.IsDone();
  const volume::Membership& membership = found_.memberships[pg.value()];
  return !tail.Next() && std::ranges::all_of(membership.ActiveSlots(), [&](quorum::Slot slot) {
    return !membership.base.Contains(slot) || IsFencedOrLost({pg, slot});
  });
}

void Recovery::LogRead(MemberAddress member, const absl::StatusOr<protocol::ReadLogReply>& reply,
                       Instant now) {
  const bool is_reading = phase_ == Phase::kReadTail || phase_ == Phase::kWriteBack;
  if (!is_reading || !IsMember(member)) return;
  if (absl::IsFailedPrecondition(reply.status())) {
    Restart(Text("epoch ", epoch_, " refused by ", NodeOf(member)), now);
    return Pursue(now);
  }
  const DutyBook::Key key{DutyBook::Kind::kRead, member, {}};
  const size_t pg = member.pg.value();
  if (phase_ == Phase::kReadTail && options_.adoption && absl::IsOutOfRange(reply.status())) {
    BeginFence();  // another mirror has let the log be collected meanwhile
  } else if (phase_ == Phase::kReadTail) {
    TailReader& tail = tails_[pg];
    const Lsn before = tail.cursor();
    if (reply.ok()) {
      tail.Read(member.slot, *reply);
    } else if (absl::IsDataLoss(reply.status())) {
      tail.Damaged(member.slot);
    } else {
      tail.Failed(member.slot);
    }
    if (tail.cursor() > before) book_.Answered(key);
  } else {
    WriteBack& write_back = write_backs_[pg];
    if (reply.ok() && write_back.Read(*reply)) {
      book_.Answered(key);
    } else if (absl::IsDataLoss(reply.status())) {
      write_back.SourceDamaged(member.slot);
    } else if (absl::IsOutOfRange(reply.status())) {
      write_back.SourceCollected(member.slot);
      book_.Answered(key);
    } else {
      write_back.SourceFailed(member.slot);
    }
  }
  Advance(now);
  Pursue(now);
}

void Recovery::AdvanceReadTail() {
  bool is_done = true;
  for (size_t i = 0; i < tails_.size(); ++i) {
    const PgId pg(static_cast<uint32_t>(i));
    if (IsTailRead(pg)) continue;
    is_done = false;
    if (tails_[i].HasWitnesses()) continue;
    if (HasMemberAhead(pg) && (HasClaim() || IsEveryMemberFenced(pg))) return Doubt();
  }
  if (is_done) BeginWriteBack();
}

// --- write back

void Recovery::BeginWriteBack() {
  phase_ = Phase::kWriteBack;
  std::vector<PgTail> tails;
  for (TailReader& reader : tails_) tails.push_back(reader.Take());
  tails_.clear();
  analysis_ = AnalyzeTail(known_vdl_, tails);
  if (GoesOnCopying(tails)) return options_.adoption ? BeginTruncate() : Doubt();
  if (absl::Status left = CheckLastResort(); !left.ok()) return Fail(std::move(left));
  SwapMembers();
  write_backs_.clear();
  for (size_t i = 0; i < pg_count(); ++i) {
    const quorum::SlotSet newcomers = NewcomersOf(PgId(static_cast<uint32_t>(i)));
    const MembershipEpoch known =
        newcomers.size() > 0 ? ProvisionalEpoch(epoch_) : found_.memberships[i].epoch;
    write_backs_.emplace_back(analysis_.at_vdl[i],
                              log::BatchHeader{.volume = volume_,
                                               .pg = PgId(static_cast<uint32_t>(i)),
                                               .epoch = epoch_,
                                               .membership = known,
                                               .vdl = known_vdl_,
                                               .pg_lsn_at_vdl = analysis_.at_known_vdl[i]},
                              found_.memberships[i].Sets(), newcomers);
  }
  for (const auto& [member, status] : fenced_statuses_) {
    write_backs_[member.pg.value()].AddMember(member.slot, status.scl, status.log_start);
  }
  book_.Clear();
}

// Of the segment that answered the claim, not of one that was there before it.
bool Recovery::IsWordOf(MemberAddress member, IncarnationId incarnation) const {
  const auto fenced = fenced_statuses_.find(member);
  return fenced != fenced_statuses_.end() && fenced->second.incarnation == incarnation;
}

void Recovery::BatchAcked(MemberAddress member, const protocol::AppendAck& ack, Instant now) {
  if (phase_ != Phase::kWriteBack || !IsMember(member)) return;
  if (ack.epoch > epoch_) {
    Restart(Text("epoch ", ack.epoch, " is claimed on ", NodeOf(member)), now);
  } else if (ack.status.ok() && ack.epoch == epoch_ && IsWordOf(member, ack.incarnation)) {
    WriteBack& write_back = write_backs_[member.pg.value()];
    write_back.Acked(member.slot, ack.scl);
    // Who is left to its peers is told again in a while, not at once.
    if (!write_back.under_way().contains(member.slot) && !write_back.IsLeftToPeers(member.slot)) {
      book_.Answered({DutyBook::Kind::kSend, member, {}});
    }
  }
  Advance(now);
  Pursue(now);
}

void Recovery::AdvanceWriteBack() {
  bool is_done = true;
  for (size_t i = 0; i < write_backs_.size(); ++i) {
    const PgId pg(static_cast<uint32_t>(i));
    if (write_backs_[i].IsDone()) continue;
    is_done = false;
    // Nothing of the tail was called durable yet. What nobody can show any more is left out if a
    // read quorum does without it, else it waits for the one that has it.
    if (write_backs_[i].IsForsaken()) return BeginFence();
    if (!write_backs_[i].IsStuck() || !IsEveryMemberFenced(pg)) continue;
    // Some answers may be long past, and their members healed by their peers since.
    if (!std::exchange(is_tail_loss_doubted_, true)) return BeginFence();
    return Fail(absl::DataLossError(
        Text("pg ", pg, ": records after LSN ", write_backs_[i].stuck_after(), " through ",
             write_backs_[i].target(),
             " are damaged in every copy found; restore a member that has them intact")));
  }
  if (is_done && AreNewcomersCreated()) BeginTruncate();
}

}  // namespace sextant::compute

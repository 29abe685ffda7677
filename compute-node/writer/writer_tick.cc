// The part of Writer (writer.h) that runs periodically: timeouts, retries and heartbeats.
#include <algorithm>
#include <vector>

#include "compute-node/writer/writer.h"

namespace sextant::compute {
namespace {

// A member that owes acknowledgements and whose SCL stands still for so many retry intervals is
// sent the first of its batches again.
constexpr int kSilentRounds = 3;

}  // namespace

void Writer::Tick(Instant now) {
  now_ = std::max(now_, now);
  commits_.Expire(now_, &output_.releases);
  guard_.Expire(now_, &output_.releases);
  if (is_fenced_) return;
  if (now_ >= next_life_sign_) {
    owes_life_sign_ = true;
    next_life_sign_ = now_ + options_.life_sign_interval;
  }
  const std::vector<PgId> groups = sweep_.Next(geometry().pg_count, now_);
  for (const MemberAddress member : sessions_.TakeDue(groups, now_)) {
    if (sessions_.state(member) == MemberState::kRaisingEpoch) {
      RaiseEpochOf(member);
    } else {
      shipper_.Resend(member);
    }
  }
  for (const PgId pg : groups) UpdateHeldByAll(pg);
  for (const PgId pg : groups) TickMembership(pg);
  for (const PgId pg : groups) SendHeartbeat(pg);
  for (const PgId pg : groups) AskMembersBehind(pg);
  PursueGrowth();
}

bool Writer::IsIdle() const {
  return head_ == vdl() && commits_.size() == 0 && guard_.size() == 0 && !grows() &&
         !sweep_.has_busy_groups();
}

void Writer::UpdateHeldByAll(PgId pg) {
  const AckTracker& acks = acks_[pg.value()];
  std::vector<HeldByAll::Member> members;
  members.reserve(quorum::kMaxSlots);
  for (const quorum::Slot slot : MembershipOf(pg).ActiveSlots()) {
    members.push_back({.slot = slot,
                       .is_here = sessions_.IsUp({pg, slot}) && acks.IsCounted(slot),
                       .scl = acks.scl(slot)});
  }
  held_by_all_[pg.value()].Update(members, now_);
}

// A batch that arrives so damaged that nobody can tell whose it is gets no answer; what is lost
// like that must not wait for the stream to break. A member that is merely slow is sent one batch
// twice.
void Writer::ResendToSilent(MemberAddress member, Silence* silence) {
  const Lsn scl = shipper_.scl(member);
  if (!shipper_.IsAwaiting(member) || scl != silence->scl) {
    *silence = {scl};
  } else if (++silence->rounds == kSilentRounds) {
    *silence = {scl};
    shipper_.Resend(member);
  }
}

// A member that holds nothing above its gap has nothing to acknowledge when its peers close it: a
// heartbeat makes it say how far it has come, so that an idle volume does not look damaged for
// ever.
void Writer::AskMembersBehind(PgId pg) {
  LastSent& last = last_sent_[pg.value()];
  if (now_ - last.question_at < options_.retry_interval) return;
  for (quorum::Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
    const MemberAddress member{pg, slot};
    ResendToSilent(member, &last.silences[slot]);
    // A member that is short of disk space reports in its answer when it has some again.
    if (!shipper_.IsSending(member)) continue;
    if (!shipper_.IsBehind(member) && !sessions_.IsRoomShort(member)) continue;
    shipper_.HeartbeatTo(member, buffer_.SealHeartbeat(pg, HeaderOf(pg)));
    // Its peers must know of the VDL at which it will ask them for pages.
    last.is_owed |= sweep_.IsLarge(geometry().pg_count) && last.vdl != vdl();
  }
  last.question_at = now_;
}

// Every commit moves VDL, so telling every group of it would cost a message for each group of a
// large volume. A segment needs only to learn that its own records are durable, and that they may
// be collected. Group 0 is always told, so that a recovery finds a recent VDL.
bool Writer::HasNews(PgId pg) const {
  const LastSent& last = last_sent_[pg.value()];
  if (last.is_owed || last.held_by_all != held_by_all_[pg.value()].lsn()) return true;
  if (pg == kGuardPg || !sweep_.IsLarge(geometry().pg_count)) {
    return last.vdl != vdl() || last.pgmrpl != pgmrpl();
  }
  const Lsn tail = DurableTail(pg);
  return last.pg_lsn_at_vdl != tail || (last.pgmrpl < tail && tail <= pgmrpl());
}

void Writer::SendHeartbeat(PgId pg) {
  LastSent& last = last_sent_[pg.value()];
  if (!HasNews(pg) || !buffer_.IsIdle(pg) || now_ - last.at < options_.heartbeat_interval) return;
  const log::BatchHeader header = HeaderOf(pg);
  last.is_owed = !shipper_.Heartbeat(pg, buffer_.SealHeartbeat(pg, header));
  NoteSent(pg, header);
  ++counters_.heartbeats;
}

}  // namespace sextant::compute

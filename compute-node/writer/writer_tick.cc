// The part of Writer (writer.h) that runs periodically: timeouts, retries and heartbeats.
#include <algorithm>
#include <vector>

#include "compute-node/writer/writer.h"

namespace sextant::compute {

void Writer::Tick(Instant now, bool is_stuck) {
  now_ = std::max(now_, now);
  commits_.Expire(now_, &output_.releases);
  guard_.Expire(now_, &output_.releases);
  if (is_fenced_) return;
  stalls_.Tick(now_);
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
  for (const PgId pg : groups) AskMembers(pg);
  for (const PgId pg : groups) WatchMembers(pg);
  fitness_.Tick(stalls_.running_time(), is_stuck, vdl(), head_);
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
                       .is_here = sessions_.IsUp({pg, slot}) && acks.IsCounted(slot) &&
                                  !stalls_.IsStalled({pg, slot}),
                       .scl = acks.scl(slot)});
  }
  held_by_all_[pg.value()].Update(members, now_);
}

// A new stream also cures a batch that arrived so damaged that nobody could tell whose it was.
// Claims do not use the stream, so a member that owes only the answer to one keeps it.
void Writer::WatchMembers(PgId pg) {
  quorum::SlotSet working;
  for (const quorum::Slot slot : MembershipOf(pg).ActiveSlots()) {
    const MemberAddress member{pg, slot};
    const bool is_connected = sessions_.state(member) != MemberState::kDown;
    if (is_connected && !MayProve(member)) stalls_.Answered(member, StallWatch::kProbes);
    if (!stalls_.IsStalled(member)) {
      if (is_connected) working.Insert(slot);
    } else if (sessions_.IsUp(member) && stalls_.TakeReconnection(NodeAt(member))) {
      output_.reconnects.push_back(NodeAt(member));
    }
  }
  fitness_.SetBlocked(pg, !MembershipOf(pg).Sets().IsWriteQuorum(working));
}

bool Writer::IsToAsk(MemberAddress member) {
  if (!shipper_.IsSending(member)) return false;
  // It has nothing to acknowledge when its peers close its gap, or when its disk has space again.
  if (shipper_.IsBehind(member) || sessions_.IsRoomShort(member)) return true;
  if (shipper_.IsAwaiting(member)) return false;
  // One member of each node is enough, and one whose last heartbeat may have been lost.
  Instant& checked_at = checked_at_[NodeAt(member)];
  if (now_ - checked_at < options_.idle_check_interval) {
    return stalls_.Owes(member, StallWatch::kRedo) &&
           stalls_.Age(member) >= options_.idle_check_interval / 2;
  }
  checked_at = now_;
  return true;
}

// A heartbeat makes a member say how far it has come.
void Writer::AskMembers(PgId pg) {
  LastSent& last = last_sent_[pg.value()];
  if (now_ - last.question_at < options_.retry_interval) return;
  for (quorum::Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
    const MemberAddress member{pg, slot};
    if (!IsToAsk(member)) continue;
    shipper_.HeartbeatTo(member, buffer_.SealHeartbeat(pg, HeaderOf(pg)));
    // Its peers must know of the VDL at which it will ask them for pages.
    const bool needs_peers = shipper_.IsBehind(member) || sessions_.IsRoomShort(member);
    last.is_owed |= needs_peers && sweep_.IsLarge(geometry().pg_count) && last.vdl != vdl();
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

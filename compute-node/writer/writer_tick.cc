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
  members_.Tick(now_);
  if (now_ >= next_life_sign_) {
    owes_life_sign_ = true;
    next_life_sign_ = now_ + options_.life_sign_interval;
  }
  const std::vector<PgId> groups = sweep_.Next(geometry().pg_count, now_);
  for (const MemberAddress member : members_.Retry(groups, now_)) RaiseEpochOf(member);
  for (const PgId pg : groups) members_.UpdateHold(pg, MembershipOf(pg), now_);
  for (const PgId pg : groups) TickMembership(pg);
  for (const PgId pg : groups) SendHeartbeat(pg);
  for (const PgId pg : groups) AskMembers(pg);
  for (const PgId pg : groups) WatchMembers(pg);
  fitness_.Tick(now_, members_.stalls().running_time(), is_stuck, vdl(), head_);
  PursueGrowth();
}

bool Writer::IsIdle() const {
  return head_ == vdl() && commits_.size() == 0 && guard_.size() == 0 && !grows() &&
         !sweep_.has_busy_groups();
}

bool Writer::HasQuorum(PgId pg, Members::Question question) const {
  return MembershipOf(pg).Sets().IsWriteQuorum(members_.Those(pg, question));
}

void Writer::WatchMembers(PgId pg) {
  for (const quorum::Slot slot : MembershipOf(pg).ActiveSlots()) {
    const MemberAddress member{pg, slot};
    members_.MeasureRate(member);
    if (members_.TakeRepairCheck(member)) SendClaim(member);
    if (!members_.TakeReconnection(member)) continue;
    output_.reconnects.push_back(NodeAt(member));
  }
  fitness_.SetGroup(pg, HasQuorum(pg, &Members::Answers), HasQuorum(pg, &Members::TakesCommits),
                    HasQuorum(pg, &Members::IsGood));
}

// A heartbeat makes a member say how far it has come.
void Writer::AskMembers(PgId pg) {
  LastSent& last = last_sent_[pg.value()];
  if (now_ - last.question_at < options_.retry_interval) return;
  for (quorum::Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
    const MemberAddress member{pg, slot};
    if (!members_.TakeHeartbeat(member, now_)) continue;
    members_.HeartbeatTo(member, buffer_.SealHeartbeat(pg, HeaderOf(pg)));
    // Its peers must know of the VDL at which it will ask them for pages.
    const bool needs_peers = members_.IsBehind(member) || members_.IsRoomShort(member);
    last.is_owed |= needs_peers && sweep_.IsLarge(geometry().pg_count) && last.vdl != vdl();
  }
  last.question_at = now_;
}

// Every commit moves VDL, so telling every group of it would cost a message for each group of a
// large volume. A segment needs only to learn that its own records are durable, and that they may
// be collected. Group 0 is always told, so that a recovery finds a recent VDL.
bool Writer::HasNews(PgId pg) const {
  const LastSent& last = last_sent_[pg.value()];
  if (last.is_owed || last.held_by_all != members_.held_by_all(pg)) return true;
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
  last.is_owed = !members_.Heartbeat(pg, buffer_.SealHeartbeat(pg, header));
  NoteSent(pg, header);
  ++counters_.heartbeats;
}

}  // namespace sextant::compute

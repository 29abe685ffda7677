// See shipper.h.
#include "compute-node/writer/shipper.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"

namespace sextant::compute {

uint64_t Shipper::Group::BytesBefore(uint64_t number) const {
  SEXTANT_CHECK(number <= end()) << number;
  if (number == end()) return end_bytes;
  const Kept& at = kept[std::max(number, first) - first];
  return at.end_bytes - at.batch.bytes->size();
}

uint64_t Shipper::Group::FirstAbove(Lsn scl) const {
  const auto it = std::partition_point(kept.begin(), kept.end(),
                                       [scl](const Kept& k) { return k.batch.last_lsn <= scl; });
  return first + static_cast<uint64_t>(it - kept.begin());
}

void Shipper::AddGroup(Lsn tail) {
  Group& group = groups_.emplace_back();
  group.dropped_through = group.pgcl = tail;
  group.members.assign(quorum::kMaxSlots, {.is_abandoned = true});
  group.shares.resize(quorum::kMaxSlots);
}

void Shipper::Push(PgId pg, log::EncodedBatch batch) {
  Group& group = groups_[pg.value()];
  SEXTANT_CHECK(batch.header.record_count > 0);
  SEXTANT_CHECK(batch.first_lsn >
                (group.kept.empty() ? group.dropped_through : group.kept.back().batch.last_lsn));
  group.end_bytes += batch.bytes->size();
  retained_bytes_ += batch.bytes->size();
  group.kept.push_back({std::move(batch), group.end_bytes});
  for (size_t slot = 0; slot < group.members.size(); ++slot) {
    Pump({pg, static_cast<quorum::Slot>(slot)});
  }
  DropExcess(&group);
}

bool Shipper::Heartbeat(PgId pg, const log::EncodedBatch& batch) {
  const Group& group = groups_[pg.value()];
  bool is_sent_to_all = true;
  for (size_t slot = 0; slot < group.members.size(); ++slot) {
    const Member& member = group.members[slot];
    if (!member.is_sending) continue;
    if (member.next == group.end() || member.is_behind) {
      sends_.push_back({{pg, static_cast<quorum::Slot>(slot)}, batch});
    } else {
      is_sent_to_all = false;
    }
  }
  return is_sent_to_all;
}

void Shipper::HeartbeatTo(MemberAddress member, const log::EncodedBatch& batch) {
  sends_.push_back({member, batch});
}

void Shipper::Start(MemberAddress member, Lsn scl) {
  Group& group = GroupOf(member);
  Member& m = At(member);
  Stop(member);
  m = {.is_sending = true,
       .is_behind = scl < group.dropped_through,
       .next = group.FirstAbove(scl),
       .acked = group.FirstAbove(scl),
       .scl = scl};
  ShareOf(member).resent.missed_through = group.pgcl;
  DropHeldByAll(&group);
  Pump(member);
}

void Shipper::Stop(MemberAddress member) {
  At(member).is_sending = false;
  Share& share = ShareOf(member);
  while (!share.in_flight.empty()) RetireOldest(&share, /*is_answered=*/false);
}

void Shipper::Resend(MemberAddress member) {
  Stop(member);
  Member& m = At(member);
  const Group& group = GroupOf(member);
  m.next = std::max(m.acked, group.first);
  m.is_sending = m.is_probing = true;
  m.bytes_above_gap = 0;
  m.is_behind = m.scl < group.dropped_through;
  Pump(member);
}

void Shipper::Acked(MemberAddress member, Lsn scl) {
  Group& group = GroupOf(member);
  Member& m = At(member);
  m.is_probing = false;
  Share& share = ShareOf(member);
  if (m.is_behind) AnsweredOldest(member);
  while (!share.in_flight.empty() && share.in_flight.front().last <= scl) {
    RetireOldest(&share, /*is_answered=*/true);
  }
  if (scl > m.scl) {
    m.scl = scl;
    if (scl >= m.last_sent) m.bytes_above_gap = 0;
    // Batches are acknowledged in about the order they were sent in: each is passed over once.
    m.acked = std::max(m.acked, group.first);
    while (m.acked < group.end() && group.kept[m.acked - group.first].batch.last_lsn <= scl) {
      ++m.acked;
    }
    m.next = std::max(m.next, m.acked);
    if (m.is_behind && scl >= group.dropped_through) m.is_behind = false;
    DropHeldByAll(&group);
  }
  Pump(member);
}

// Small batches share their answer, so one counts for as many as make a full batch.
void Shipper::AnsweredOldest(MemberAddress member) {
  Share& share = ShareOf(member);
  for (uint64_t bytes = 0; !share.in_flight.empty();) {
    const uint64_t size = share.in_flight.front().bytes;
    if (bytes > 0 && bytes + size > options_.max_batch_bytes) return;
    bytes += size;
    RetireOldest(&share, /*is_answered=*/true);
  }
}

void Shipper::RetireOldest(Share* share, bool is_answered) {
  Node& node = nodes_[share->node];
  const InFlight& oldest = share->in_flight.front();
  node.unacked_bytes -= oldest.bytes;
  if (is_answered) node.lowest_answered = std::min(node.lowest_answered, oldest.position);
  share->in_flight.pop_front();
}

void Shipper::Abandon(MemberAddress member) {
  Stop(member);
  if (std::exchange(ShareOf(member).awaits_turn, false)) {
    std::erase(nodes_[ShareOf(member).node].turns, member);
  }
  At(member) = {.is_abandoned = true};
  DropHeldByAll(&GroupOf(member));
}

void Shipper::Join(MemberAddress member, const std::string& node) {
  At(member) = {};
  ShareOf(member).resent = {};
  ShareOf(member).node = node_numbers_.try_emplace(node, nodes_.size()).first->second;
  nodes_.resize(node_numbers_.size());
}

void Shipper::PgclRose(PgId pg, Lsn pgcl, Instant now) {
  Group& group = groups_[pg.value()];
  group.pgcl = pgcl;
  for (group.durable = std::max(group.durable, group.first); group.durable < group.end();
       ++group.durable) {
    Kept& kept = group.kept[group.durable - group.first];
    if (kept.batch.last_lsn > pgcl) break;
    kept.durable_at = now;
  }
  DropExcess(&group);
}

Shipper::Backlog Shipper::BacklogOf(MemberAddress member) const {
  const Group& group = groups_[member.pg.value()];
  const uint64_t first = std::max(At(member).acked, group.first);
  const uint64_t offset = group.BytesBefore(first);
  if (first >= group.durable) return {.offset = offset};
  return {group.kept[first - group.first].durable_at, group.BytesBefore(group.durable) - offset,
          offset};
}

bool Shipper::IsBehind(MemberAddress member) const { return At(member).is_behind; }

std::optional<uint64_t> Shipper::OldestPosition(MemberAddress member) const {
  const Share& share = ShareOf(member);
  if (!share.in_flight.empty()) return share.in_flight.front().position;
  return HasBatchToSend(member) ? std::optional(UINT64_MAX) : std::nullopt;
}

void Shipper::ForgetAnswers() {
  for (Node& node : nodes_) node.lowest_answered = UINT64_MAX;
}

std::vector<MemberAddress> Shipper::Waiting() const {
  std::vector<MemberAddress> waiting;
  for (const Node& node : nodes_) {
    for (const MemberAddress member : node.turns) {
      if (HasBatchToSend(member)) waiting.push_back(member);
    }
  }
  return waiting;
}

std::vector<BatchSend> Shipper::TakeSends() {
  for (Node& node : nodes_) {
    while (!node.turns.empty() && node.unacked_bytes < options_.max_node_unacked_bytes) {
      const MemberAddress member = node.turns.front();
      node.turns.pop_front();
      ShareOf(member).awaits_turn = false;
      if (HasBatchToSend(member)) SendNext(member);
      Pump(member);
    }
  }
  return std::exchange(sends_, {});
}

// Whether its own window lets one more leave.
bool Shipper::HasBatchToSend(MemberAddress member) const {
  const Group& group = groups_[member.pg.value()];
  const Member& m = At(member);
  if (!m.is_sending || std::max(m.next, group.first) >= group.end()) return false;
  const uint64_t unacked = group.BytesBefore(m.next) - group.BytesBefore(m.acked);
  const uint64_t window =
      m.is_behind ? options_.max_bytes_above_gap : options_.max_member_unacked_bytes;
  const uint64_t in_window = m.is_behind ? m.bytes_above_gap : unacked;
  return in_window == 0 || (!m.is_probing && in_window < window);
}

void Shipper::Pump(MemberAddress member) {
  Member& m = At(member);
  if (!m.is_sending) return;
  m.next = std::max(m.next, GroupOf(member).first);
  Node& node = nodes_[ShareOf(member).node];
  while (HasBatchToSend(member)) {
    if (!node.turns.empty() || node.unacked_bytes >= options_.max_node_unacked_bytes) {
      if (!std::exchange(ShareOf(member).awaits_turn, true)) node.turns.push_back(member);
      return;
    }
    SendNext(member);
  }
}

void Shipper::SendNext(MemberAddress member) {
  const Group& group = GroupOf(member);
  Member& m = At(member);
  m.next = std::max(m.next, group.first);
  const log::EncodedBatch& batch = group.kept[m.next++ - group.first].batch;
  const uint64_t bytes = batch.bytes->size();
  sends_.push_back({member, batch});
  m.last_sent = batch.last_lsn;
  if (m.is_behind) m.bytes_above_gap += bytes;
  Resent& resent = ShareOf(member).resent;
  if (resent.counted_through < batch.last_lsn && batch.last_lsn <= resent.missed_through) {
    resent.counted_through = batch.last_lsn;
    resent.bytes += bytes;
  }
  Node& node = nodes_[ShareOf(member).node];
  ShareOf(member).in_flight.push_back({batch.last_lsn, node.sent_bytes, bytes});
  node.sent_bytes += bytes;
  node.unacked_bytes += bytes;
}

void Shipper::DropFront(Group* group) {
  const Kept& front = group->kept.front();
  group->dropped_through = front.batch.last_lsn;
  retained_bytes_ -= front.batch.bytes->size();
  group->kept.pop_front();
  ++group->first;
}

void Shipper::DropHeldByAll(Group* group) {
  uint64_t held = group->end();
  for (const Member& m : group->members) {
    if (!m.is_behind && !m.is_abandoned) held = std::min(held, m.acked);
  }
  // One that is behind still has to be sent what follows.
  for (const Member& m : group->members) {
    if (m.is_behind && m.is_sending) held = std::min(held, m.next);
  }
  while (group->first < held && group->kept.front().batch.last_lsn <= group->pgcl) {
    DropFront(group);
  }
}

void Shipper::DropExcess(Group* group) {
  DropHeldByAll(group);
  while (retained_bytes_ > options_.max_retained_bytes && !group->kept.empty() &&
         group->kept.front().batch.last_lsn <= group->pgcl) {
    for (Member& m : group->members) {
      // One that was sent the batch on this stream is slow, not behind.
      const bool has_it = m.acked > group->first || (m.is_sending && m.next > group->first);
      if (!has_it) m.is_behind = true;
    }
    DropFront(group);
  }
}

}  // namespace sextant::compute

// See tail_reader.h.
#include "common/recovery/tail_reader.h"

#include <algorithm>
#include <utility>

namespace sextant::compute {
namespace {

// Reads in vain before a member that holds more is done without, if others are a read quorum.
constexpr int kMaxFailures = 3;

}  // namespace

void TailReader::AddMember(quorum::Slot slot, const Testimony& testimony) {
  members_.insert_or_assign(slot, testimony);
}

void TailReader::Read(quorum::Slot slot, const protocol::ReadLogReply& reply) {
  const Lsn before = cursor_;
  for (const log::RedoRecord& record : reply.records) {
    const log::RecordHeader& header = record.header;
    if (header.lsn <= cursor_) continue;
    const bool is_next =
        headers_.empty() ? header.prev_pg_lsn <= known_vdl_ : header.prev_pg_lsn == cursor_;
    if (!is_next) break;
    headers_.push_back(header);
    cursor_ = header.lsn;
  }
  if (cursor_ == before) Failed(slot);
}

void TailReader::Failed(quorum::Slot slot) { ++failures_.at(slot); }

void TailReader::Damaged(quorum::Slot slot) {
  const auto it = members_.find(slot);
  if (it == members_.end()) return;
  Testimony& member = it->second;
  member.may_have_had = std::max(member.may_have_had, std::exchange(member.scl, Lsn()));
  member.is_damaged = true;
}

Lsn TailReader::HighestScl(Lsn limit) const {
  Lsn highest;
  for (const auto& [slot, member] : members_) {
    if (member.scl <= limit) highest = std::max(highest, member.scl);
  }
  return highest;
}

// No number of witnesses outweighs a member that was told that more is durable.
bool TailReader::IsComplete(Lsn held) const {
  const auto knows_more = [held](const auto& member) { return member.second.pg_lsn_at_vdl > held; };
  return sets_.IsReadQuorum(WitnessesOf(members_, base_, held)) &&
         std::ranges::none_of(members_, knows_more);
}

bool TailReader::HasWitnesses() const { return IsComplete(std::max(Held(), HighestScl())); }

quorum::SlotSet TailReader::Doubtful() const {
  const Lsn held = std::max(Held(), HighestScl());
  const quorum::SlotSet witnesses = WitnessesOf(members_, base_, held);
  quorum::SlotSet doubtful;
  for (const auto& [slot, member] : members_) {
    if (!witnesses.Contains(slot) || member.pg_lsn_at_vdl > held) doubtful.Insert(slot);
  }
  return doubtful;
}

bool TailReader::IsDone() const {
  for (const auto& [slot, member] : members_) {
    if (member.scl > cursor_ && failures_.at(slot) < kMaxFailures) return false;
  }
  return IsComplete(Held());
}

std::optional<TailReader::NextRead> TailReader::Next() const {
  // Of those that hold more, the one that failed least; of equals the one that holds most.
  std::optional<NextRead> best;
  for (const auto& [slot, member] : members_) {
    if (member.scl <= cursor_) continue;
    if (!best.has_value() || failures_.at(slot) < failures_.at(best->slot) ||
        (failures_.at(slot) == failures_.at(best->slot) && member.scl > best->through)) {
      best = NextRead{slot, cursor_, member.scl};
    }
  }
  return best;
}

PgTail TailReader::Take() {
  const Lsn held = Held();
  return {held, std::move(headers_)};
}

}  // namespace sextant::compute

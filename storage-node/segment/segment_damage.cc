// See segment.h. Bytes at rest that turned out damaged: what was here is not what never was.
#include <algorithm>

#include "storage-node/segment/segment.h"

namespace sextant::storage {
namespace {

// A state is small and rewritten whole. Damage beyond so many ranges of positions shows again
// whenever the log is read back with a gap in it, until the log start has passed it.
constexpr size_t kMaxHealedRanges = 256;

}  // namespace

void Segment::MissPositions(LogPosition first, LogPosition last) {
  const PositionSet missing = state_.healed.Missing(first, last);
  if (!missing.empty()) is_log_damaged_ = true;
  holes_.Add(missing);
}

size_t Segment::MarkDamaged(LogPosition position) {
  if (position >= state_.first_position) holes_.Add(state_.healed.Missing(position, position));
  const std::vector<Lsn> lsns = log_.MarkDamaged(position);
  if (!lsns.empty()) damaged_through_ = std::max(damaged_through_, lsns.back());
  return lsns.size();
}

// A mark above every record that was found keeps the doubt of an earlier start.
void Segment::Doubt(Lsn doubted, Lsn marked) {
  if (doubted == kUnknownScl) {
    unbounded_doubt_ = {state_.epoch, std::max(marked, told_.vdl)};
  } else {
    doubted_through_ = doubted;
  }
  if (marked > highest_stored_) doubted_through_ = std::max(doubted_through_, marked);
}

// A later recovery has put its tail on a write quorum without relying on the lost write. A writer
// that still runs sends it again, and has done so when the segment has caught up with a later VDL.
void Segment::SettleDoubt() {
  if (!unbounded_doubt_) return;
  const auto& [epoch, highest_known] = *unbounded_doubt_;
  const bool is_recovered = !state_.truncations.empty() && state_.truncations.back().epoch > epoch;
  const bool has_caught_up = state_.epoch == epoch && told_.vdl > highest_known && !HasGap();
  if (is_recovered || has_caught_up) unbounded_doubt_.reset();
}

Lsn Segment::MayHaveHad() const {
  if (unbounded_doubt_) return protocol::kAnyLsn;
  const auto annuls = [this](const volume::Truncation& truncation) {
    return doubted_through_ > truncation.vdl && doubted_through_ <= truncation.upper;
  };
  Lsn highest = std::ranges::any_of(state_.truncations, annuls) ? Lsn() : doubted_through_;
  if (MayLackWhatItHeld()) highest = std::max({highest, DamagedThrough(), log_.end()});
  return highest > log_.scl() ? highest : Lsn();
}

// The highest LSN that the segment held when damage was found, and that still stands.
Lsn Segment::DamagedThrough() const {
  Lsn highest = damaged_through_;
  for (const volume::Truncation& truncation : state_.truncations) {
    if (highest <= truncation.vdl || highest > truncation.upper) continue;
    highest = truncation.vdl;
    for (const auto& [known, last_kept] : last_kept_) {
      if (known == truncation) highest = last_kept;
    }
  }
  return highest;
}

// A damaged log has healed once the segment is complete again through that LSN: what was damaged
// has then come again, or was annulled.
bool Segment::MayLackWhatItHeld() const {
  const Lsn highest = DamagedThrough();
  const bool is_complete_through_vdl = log_.scl() >= told_.pg_lsn_at_vdl && told_.vdl >= highest;
  return log_.scl() < highest && !is_complete_through_vdl;
}

// Every damaged position has been made good, and the disk does not know. The next write tells it:
// else a position that was made good long ago would count as damage at a start that finds an
// ordinary gap, with no more to say what it held than the highest LSN ever stored (simulator, seed
// 22250 of 7c06f1f).
bool Segment::IsHealingUnwritten() const {
  return !holes_.empty() && !MayLackWhatItHeld() &&
         holes_.ranges().size() + state_.healed.ranges().size() <= kMaxHealedRanges;
}

// What the disk knows to be made good, or does not keep any more.
void Segment::ForgetHealed() {
  holes_ = holes_.Without(state_.healed);
  holes_.DropBefore(state_.first_position);
  if (holes_.empty() && damaged_through_ < PageIndex::kMaxLsn) damaged_through_ = Lsn();
}

// A truncation's VDL is seldom an LSN of this group. Which one is the group's last there, a record
// above it tells by its link: whoever knows that and is complete through it lacks nothing, before
// the new writer has announced anything.
void Segment::LearnFromAnnulled(const log::RecordHeader& header) {
  for (const volume::Truncation& truncation : state_.truncations) {
    if (truncation.Annuls(header.lsn, header.epoch) && header.prev_pg_lsn <= truncation.vdl) {
      LearnLastKept(truncation, header.prev_pg_lsn);
    }
  }
}

void Segment::LearnFromCut(const volume::Truncation& truncation) {
  if (log_.end() > truncation.vdl && log_.start() <= truncation.vdl) {
    LearnLastKept(truncation, log_.LastAtOrBelow(truncation.vdl));
  }
}

void Segment::LearnLastKept(const volume::Truncation& truncation, Lsn last_kept) {
  const auto is_of = [&](const auto& known) { return known.first == truncation; };
  if (std::ranges::any_of(last_kept_, is_of)) return;
  last_kept_.emplace_back(truncation, last_kept);
}

LogReadPlan Segment::PlanScrub(Lsn after, uint64_t max_bytes) const {
  LogReadPlan plan;
  plan.records = log_.Held(after, max_bytes, &plan.is_last);
  return plan;
}

}  // namespace sextant::storage

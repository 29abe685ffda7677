// WriterVolume and what reads keep from being collected: open read points, readers' holds, time
// travel; and the age at which a read is ended.
#include <algorithm>
#include <mutex>

#include "common/rpc/clock.h"
#include "common/rpc/logging.h"
#include "compute-node/volume/writer_volume.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

// Steps in which the grace read points follow VDL.
constexpr int kGraceSteps = 4;

}  // namespace

void WriterVolume::MoveReadPointGrace() {
  const Instant now = rpc::SteadyNow();
  if (now < next_grace_) return;
  next_grace_ = now + options_.read_point_grace / kGraceSteps;
  held_log_.Note(writer_->vdl(), writer_->counters().redo_bytes, now);
  MoveReadersHold(now);
  WatchReads();
  grace_.push_back(writer_->vdl());
  writer_->OpenReadPoint(grace_.back());
  if (grace_.size() <= kGraceSteps + 1) return;
  writer_->CloseReadPoint(grace_.front());
  grace_.erase(grace_.begin());
}

// What readers hold, what time travel may reach, and after an opening what readers held before it:
// one read point for all. A hold below PGMRPL comes too late.
void WriterVolume::MoveReadersHold(Instant now) {
  for (const std::string& reader : followers_.Expire(now)) {
    spdlog::warn("reader is silent, what it reads is held for it no longer{}",
                 rpc::Fields("reader", reader));
  }
  std::optional<Lsn> hold = followers_.LowestHold();
  const auto add = [&hold](Lsn lsn) { hold = std::min(hold.value_or(lsn), lsn); };
  if (now < readers_return_by_) add(opening_pgmrpl_);
  if (const std::optional<Lsn> retained = Retained()) add(*retained);
  const Lsn oldest = OldestToHold();
  if (hold) hold = std::max({*hold, oldest, writer_->pgmrpl()});
  times_.Forget(writer_->pgmrpl());
  if (hold != readers_hold_) {
    if (hold) writer_->OpenReadPoint(*hold);
    if (readers_hold_) writer_->CloseReadPoint(*readers_hold_);
    readers_hold_ = hold;
  }
  EndReadsBelow(oldest);
}

// What a reader told is held before it is answered: PGMRPL may rise with the next acknowledgement.
void WriterVolume::HoldFor(Lsn read_point) {
  if (!readers_hold_ || read_point < *readers_hold_) MoveReadersHold(rpc::SteadyNow());
}

// For time travel.
std::optional<Lsn> WriterVolume::Retained() const {
  if (options_.retain <= absl::ZeroDuration()) return std::nullopt;
  if (is_loading_times_) return opening_pgmrpl_;
  return times_.NeededFrom(absl::ToUnixMicros(run::WallTime() - options_.retain));
}

// Of those that hold something, here and on readers.
std::optional<Lsn> WriterVolume::LowestRead() const {
  std::optional<Lsn> lowest = followers_.LowestHold();
  if (lowest < writer_->pgmrpl()) lowest = std::nullopt;
  const auto point = points_.lower_bound(writer_->pgmrpl());
  if (point != points_.end()) lowest = std::min(lowest.value_or(point->first), point->first);
  return lowest;
}

// A read costs nothing more for what time travel keeps anyway. LSN 0: there is no limit.
Lsn WriterVolume::OldestToHold() const {
  if (options_.max_snapshot_age <= absl::ZeroDuration()) return Lsn();
  const Lsn newest = held_log_.NewestBefore(options_.max_snapshot_age);
  return std::min(newest, Retained().value_or(newest));
}

void WriterVolume::EndReadsBelow(Lsn oldest) {
  const std::optional<Lsn> lowest = LowestRead();
  if (!lowest || *lowest >= oldest) return;
  reads_warning_ = {ReadsWarning::Kind::kEnded, held_log_.Above(*lowest),
                    followers_.NamesHolding(oldest)};
  writer_->EndReadPointsBelow(oldest);
}

void WriterVolume::WatchReads() {
  held_log_.Forget(writer_->pgmrpl());
  HeldLog::Held held;
  const std::optional<Lsn> lowest = LowestRead();
  if (lowest) held = held_log_.Above(*lowest);
  if (const auto retained = Retained()) {
    held.bytes -= std::min(held.bytes, held_log_.Above(*retained).bytes);
  }
  if (!held_alarm_.Rings(held.bytes)) return;
  reads_warning_ = {ReadsWarning::Kind::kLarge, held, followers_.NamesHolding(*lowest + 1)};
}

HeldLog::Held WriterVolume::HeldAbove(Lsn read_point) const {
  std::lock_guard lock(mutex_);
  return held_log_.Above(read_point);
}

}  // namespace sextant::compute

// See origin_hold.h.
#include "compute-node/region/origin_hold.h"

#include <utility>

#include "common/base/text.h"
#include "common/run/clock.h"

namespace sextant::server {

OriginHold::OriginHold(const std::string& region) : work_(Text("the copy of region ", region)) {}

void OriginHold::HoldNewest(OriginLog* log) {
  NoteReopened();
  Hold(log, std::nullopt, /*renews=*/true);
}

void OriginHold::NoteReopened() {
  const std::lock_guard lock(mutex_);
  last_.reset();
  has_caught_up_ = false;
}

void OriginHold::Step(OriginLog* log, const Observed& observed) {
  std::shared_ptr<void> ended;  // without the mutex
  std::unique_lock lock(mutex_);
  const std::optional<Observed> last = std::exchange(last_, observed);
  // Under writes the other region is always a little ahead, so its VDL of the last step counts.
  has_caught_up_ |= last && observed.is_serving && observed.vdl >= last->origin_vdl;
  if (has_caught_up_) {
    ended = std::move(hold_);
    progressed_at_.reset();
    return;
  }
  const bool has_progressed = last && (observed.work != last->work || observed.vdl != last->vdl);
  if (has_progressed) progressed_at_ = run::Now();
  lock.unlock();
  // Also without progress, because the other region may have a new writer.
  Hold(log, observed.vdl, has_progressed);
}

// The old hold ends only when the new one stands.
void OriginHold::Hold(OriginLog* log, std::optional<Lsn> lsn, bool renews) {
  std::shared_ptr<void> hold = log->Hold(lsn, renews ? work_ : "");
  const std::lock_guard lock(mutex_);
  if (hold != nullptr) std::swap(hold_, hold);
}

std::optional<absl::Duration> OriginHold::SinceProgress() const {
  const std::lock_guard lock(mutex_);
  if (!progressed_at_) return std::nullopt;
  return run::Now() - *progressed_at_;
}

}  // namespace sextant::server

// WriteProgress: what the holder of the write lock is doing, and for how long holders have worked.
//
// A default timeout does not count that working time. Time becomes working time only when a piece
// of work is finished, so the waiters of an idle or stuck holder time out.
//
// Thread-safety: only the holder reports. Any thread may read, and may see a mix of two reports.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "common/base/format.h"
#include "common/base/instant.h"
#include "common/base/text.h"
#include "common/run/clock.h"

namespace sextant::compute {

class WriteProgress {
 public:
  enum class Phase { kExecuting, kPlanning, kStaging };

  // This much of each hold is no working time, so that an overloaded node still sheds its queue.
  static constexpr absl::Duration kOrdinaryHold = absl::Milliseconds(100);

  // The lock calls this for each new holder.
  void BeginHold(Instant now) {
    counted_until_ = now + kOrdinaryHold;
    SetPhase(Phase::kExecuting);
  }
  // `total_bytes` is what the phase has to write, or zero if that is unknown.
  void SetPhase(Phase phase, uint64_t total_bytes = 0) {
    phase_.store(phase, std::memory_order_relaxed);
    total_bytes_.store(total_bytes, std::memory_order_relaxed);
    bytes_.store(0, std::memory_order_relaxed);
  }
  // Reports a finished piece of work, which wrote `bytes`.
  void Advance(uint64_t bytes = 0) {
    if (counted_until_ == Instant::Max()) return;  // Reads without the lock are spared the clock.
    if (bytes > 0) bytes_.fetch_add(bytes, std::memory_order_relaxed);
    const Instant now = run::Now();
    if (now <= counted_until_) return;
    worked_ns_.fetch_add(now.nanos() - counted_until_.nanos(), std::memory_order_relaxed);
    counted_until_ = now;
  }
  // Reports the end of a large commit, whether or not it has succeeded.
  void EndLargeCommit() {
    SetPhase(Phase::kExecuting);
    ++large_commits_;
  }
  // Reports that the time since the last report was spent idle or waiting.
  void Resume(Instant now) { counted_until_ = std::max(counted_until_, now); }

  // The sum over all holders so far.
  absl::Duration working_time() const { return absl::Nanoseconds(worked_ns_.load()); }
  uint64_t large_commits() const { return large_commits_; }
  // Empty if there is nothing to tell yet.
  std::string Describe() const {
    const uint64_t bytes = bytes_, total = total_bytes_;
    const Phase phase = phase_;
    if (phase == Phase::kExecuting) return bytes == 0 ? "" : Text(SizeText(bytes), " written");
    if (phase == Phase::kPlanning) return "planning the commit";
    return Text("committing ", SizeText(bytes),
                total == 0 ? "" : Text(" of ", SizeText(std::max(bytes, total))));
  }

 private:
  Instant counted_until_ = Instant::Max();
  std::atomic<int64_t> worked_ns_{0};
  std::atomic<Phase> phase_{Phase::kExecuting};
  std::atomic<uint64_t> bytes_{0}, total_bytes_{0}, large_commits_{0};
};

}  // namespace sextant::compute

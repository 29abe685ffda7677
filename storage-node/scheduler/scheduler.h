// Scheduler: paces all background work of one storage node, and its writers, by the rules of
// pace.h.
//
// Background work keeps its threads. Each of them works in a Shift, which asks the scheduler when
// to rest. On an idle node nothing rests.
//
// Thread-safety: Scheduler from any thread; a Shift belongs to one thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "storage-node/scheduler/pace.h"

namespace sextant::storage {

class Scheduler {
 public:
  explicit Scheduler(const PaceOptions& options = {}) : options_(options), intake_(options) {}

  // A commit or a page read has taken so long.
  void Served(absl::Duration took) { served_ns_ += absl::ToInt64Nanoseconds(took); }

  // These two belong to the thread that collects.
  void SetBacklog(uint64_t bytes, uint64_t room);
  void Collected(uint64_t bytes, absl::Duration took);

  // A writer has sent so many bytes of log.
  void Received(uint64_t bytes);
  // The time for which an acknowledgement to a writer waits from now; mostly zero.
  absl::Duration TakeAckDelay();

  uint64_t backlog() const { return backlog_; }
  // The time so far in which acknowledgements have waited.
  absl::Duration delayed() const;

 private:
  friend class Shift;

  const PaceOptions options_;
  std::atomic<int64_t> served_ns_ = 0;
  std::atomic<uint64_t> backlog_ = 0, weighed_backlog_ = 0;
  std::atomic<double> urgency_ = 0;
  bool has_warned_ = false;

  mutable std::mutex mutex_;  // guards the rest
  IntakeLimit intake_;
  Instant delayed_until_ = Instant::Min();
  absl::Duration delayed_;
};

// A stretch of background work, which begins with the constructor.
class Shift {
 public:
  explicit Shift(const Scheduler* scheduler, Patience patience = Patience::kLow)
      : scheduler_(*scheduler), patience_(patience) {
    Begin();
  }

  // Takes the rest that is due. Call it without a lock.
  void Rest();
  // The same if the work has lasted for some time. It is cheap enough for an inner loop.
  void Yield();
  absl::Duration rested() const { return rested_; }

 private:
  void Begin();

  const Scheduler& scheduler_;
  const Patience patience_;
  absl::Duration rested_;
  Instant began_;
  int64_t served_ns_ = 0;  // at that time
};

}  // namespace sextant::storage

// See scheduler.h.
#include "storage-node/scheduler/scheduler.h"

#include <spdlog/spdlog.h>

#include <algorithm>

#include "common/run/clock.h"
#include "common/run/thread.h"

namespace sextant::storage {
namespace {

// A commit that meets background work waits for a core or the disk for about this long.
constexpr absl::Duration kSlice = absl::Milliseconds(1);

}  // namespace

// The two messages have different limits, so that a backlog near one of them does not fill the log.
void Scheduler::SetBacklog(uint64_t bytes, uint64_t room) {
  urgency_ = UrgencyOf(options_, bytes, room);
  backlog_ = bytes;
  weighed_backlog_ = WeighBacklog(options_, bytes, room);
  if (!has_warned_ && weighed_backlog_ >= options_.urgent_bytes + options_.balance_bytes) {
    has_warned_ = true;
    spdlog::warn("log collection is {} MiB behind; writers are slowed to its speed", bytes >> 20);
  } else if (has_warned_ && weighed_backlog_ <= options_.urgent_bytes) {
    has_warned_ = false;
    spdlog::info("writers are no longer slowed by log collection");
  }
}

void Scheduler::Collected(uint64_t bytes, absl::Duration took) {
  const std::lock_guard lock(mutex_);
  intake_.Collected(bytes, took);
}

void Scheduler::Received(uint64_t bytes) {
  const uint64_t backlog = weighed_backlog_;
  if (backlog <= options_.urgent_bytes) return;
  const std::lock_guard lock(mutex_);
  intake_.Received(bytes, backlog, run::Now());
}

absl::Duration Scheduler::TakeAckDelay() {
  if (weighed_backlog_ <= options_.urgent_bytes) return absl::ZeroDuration();
  const std::lock_guard lock(mutex_);
  const Instant now = run::Now(), due = intake_.paid_at();
  if (due <= now) return absl::ZeroDuration();
  if (due > delayed_until_) {
    delayed_ += due - std::max(now, delayed_until_);
    delayed_until_ = due;
  }
  return due - now;
}

absl::Duration Scheduler::delayed() const {
  const std::lock_guard lock(mutex_);
  return delayed_;
}

void Shift::Begin() {
  began_ = run::Now();
  served_ns_ = scheduler_.served_ns_;
}

void Shift::Rest() {
  const absl::Duration served = absl::Nanoseconds(scheduler_.served_ns_ - served_ns_);
  const absl::Duration rest =
      RestAfter(run::Now() - began_, served, patience_, scheduler_.urgency_);
  rested_ += rest;
  if (rest > absl::ZeroDuration()) run::Pause(rest);
  Begin();
}

void Shift::Yield() {
  if (run::Now() - began_ >= kSlice) Rest();
}

}  // namespace sextant::storage

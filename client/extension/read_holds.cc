// See read_holds.h.
#include "client/extension/read_holds.h"

#include <algorithm>
#include <utility>

namespace sextant::extension {

void ReadHolds::Begin(uint64_t read_point) {
  std::lock_guard lock(mutex_);
  Use& use = uses_[read_point];
  if (use.transactions++ == 0) use.since = run::Now();
  if (!std::exchange(has_task_, true)) task_.Start("sextant-holds", [this] { return Step(); });
  if (is_idle_) task_.WakeNow();
}

void ReadHolds::End(uint64_t read_point) {
  std::unique_ptr<client::ReadPoint> ended;  // without the mutex
  std::lock_guard lock(mutex_);
  const auto use = uses_.find(read_point);
  if (--use->second.transactions > 0) return;
  ended = std::move(use->second.hold);
  uses_.erase(use);
}

std::map<uint64_t, ReadHolds::Use>::iterator ReadHolds::FindDue() {
  const Instant due = run::Now() + -hold_after_;
  return std::ranges::find_if(
      uses_, [due](const auto& use) { return !use.second.was_tried && use.second.since <= due; });
}

absl::Duration ReadHolds::Step() {
  std::unique_lock lock(mutex_);
  is_idle_ = uses_.empty();
  if (is_idle_) return absl::InfiniteDuration();
  const auto due = FindDue();
  if (due == uses_.end()) return hold_after_;
  due->second.was_tried = true;
  const uint64_t read_point = due->first;
  lock.unlock();
  // Without one the transaction goes on for as long as its read point happens to be kept.
  auto hold = source_.Hold({.lsn = read_point});
  std::lock_guard again(mutex_);  // released before a hold that is no longer needed ends
  const auto use = uses_.find(read_point);
  if (hold.ok() && use != uses_.end()) use->second.hold = *std::move(hold);
  return absl::ZeroDuration();
}

}  // namespace sextant::extension

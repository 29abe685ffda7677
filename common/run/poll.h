// PollUntil: waits for a condition that nothing signals, such as the state of another process.
#pragma once

#include <algorithm>

#include "absl/time/time.h"
#include "common/run/clock.h"
#include "common/run/thread.h"

namespace sextant::run {

// Calls `is_done` at once, then after each `interval`, and a last time when `timeout` has passed.
// Returns its last result. `timeout` may be infinite.
template <typename Predicate>
bool PollUntil(absl::Duration timeout, absl::Duration interval, Predicate is_done) {
  const Instant start = Now();
  while (!is_done()) {
    const absl::Duration left = timeout - (Now() - start);
    if (left <= absl::ZeroDuration()) return false;
    Pause(std::min(interval, left));
  }
  return true;
}

}  // namespace sextant::run

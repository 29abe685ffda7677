// Poll: paces a loop that waits for something that nothing signals, such as another process.
//
//   for (run::Poll poll(timeout, interval); poll.Next();) {
//     if (IsDone()) return absl::OkStatus();
//   }
//   return absl::DeadlineExceededError(...);
#pragma once

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/run/clock.h"
#include "common/run/thread.h"

namespace sextant::run {

class Poll {
 public:
  // The limit may be infinite.
  Poll(absl::Duration timeout, absl::Duration interval)
      : deadline_(Now() + timeout), interval_(interval) {}
  Poll(absl::Time deadline, absl::Duration interval) : Poll(deadline - WallTime(), interval) {}

  // Returns true at once, then after each interval, and a last time at the deadline.
  bool Next() {
    if (std::exchange(is_first_, false)) return true;
    const absl::Duration left = deadline_ - Now();
    if (left <= absl::ZeroDuration()) return false;
    Pause(std::min(interval_, left));
    return true;
  }

 private:
  const Instant deadline_;
  const absl::Duration interval_;
  bool is_first_ = true;
};

// Returns whether `is_done` held within `limit`, which is a timeout or a deadline.
template <typename Limit, typename Predicate>
bool PollUntil(Limit limit, absl::Duration interval, Predicate is_done) {
  for (Poll poll(limit, interval); poll.Next();) {
    if (is_done()) return true;
  }
  return false;
}

}  // namespace sextant::run

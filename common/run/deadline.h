// Deadline: a time limit that no step of the wall clock moves.
//
// gRPC and Abseil take their limits as wall times. A Deadline is made from one and converts back to
// one, but is kept on the monotonic clock. Use the converted time at once, and never store it.
#pragma once

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/run/clock.h"

namespace sextant::run {

class Deadline {
 public:
  // It has passed.
  Deadline() = default;
  Deadline(absl::Time time)
      : at_(time == absl::InfiniteFuture() ? Instant::Max() : Now() + (time - WallTime())) {}

  operator absl::Time() const {
    return at_ == Instant::Max() ? absl::InfiniteFuture() : WallTime() + (at_ - Now());
  }

 private:
  Instant at_ = Instant::Min();
};

}  // namespace sextant::run

// StreamLag measures how old the state is that one redo stream delivers. Core.
//
// It compares no wall clocks, because a wrong one would take a healthy reader out of service. The
// fastest message gives the offset between the monotonic clocks, and a slower one has queued.
#pragma once

#include <algorithm>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/protocol/redo_messages.h"

namespace sextant::compute {

class StreamLag {
 public:
  void Note(const protocol::FollowDurable& durable, Instant now) {
    if (durable.sent_at_us == 0) return;
    const absl::Duration offset = now - Instant() - absl::Microseconds(durable.sent_at_us);
    least_offset_ = std::min(least_offset_ + (now - noted_at_) * kMaxDrift, offset);
    noted_at_ = now;
    lag_ = offset - least_offset_ + absl::Microseconds(durable.age_us);
  }
  absl::Duration lag() const { return lag_; }

 private:
  static constexpr double kMaxDrift = 0.001;

  absl::Duration least_offset_ = absl::InfiniteDuration();
  Instant noted_at_;
  absl::Duration lag_;
};

}  // namespace sextant::compute

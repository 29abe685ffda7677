// The steps of the writers' wall clocks along a log, and which commits a time then means. Core.
//
// Commit times ascend only between two steps. A time is answered if the clock showed it exactly
// once. docs/design/protocol.md, "Steps of the clock".
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "common/log/lsn.h"

namespace sextant::log {

// A clock that is set back by at most this stands still instead, until it has caught up.
inline constexpr int64_t kClockSlackUs = 1'000'000;
// The clock of a running writer is read far more often than this, whether it commits or not.
inline constexpr int64_t kClockGapUs = 60'000'000;

// Two consecutive readings that are out of order, or so far apart that they may hide a step. The
// second kind is a gap, which is also what an outage leaves.
struct ClockStep {
  Lsn after;  // the last commit before the second reading
  int64_t from_us = 0;
  int64_t to_us = 0;

  bool is_back() const { return to_us < from_us; }
  bool operator==(const ClockStep&) const = default;
};
inline bool IsClockStep(int64_t from_us, int64_t to_us) {
  return to_us < from_us - kClockSlackUs || to_us > from_us + kClockGapUs;
}

// The commits whose times are to be compared with a given time. Those before them were made
// earlier, and those after them later, whatever times they have.
struct ClockSpan {
  std::optional<Lsn> after;  // empty: from the beginning
  Lsn through = Lsn(UINT64_MAX);
};

// `steps` are in the order of the log, which begins at the time `first_us`. OUT_OF_RANGE, with the
// LSNs of the steps: the clock has skipped `time_us`, or may have shown it twice.
absl::StatusOr<ClockSpan> SpanOfTime(const std::vector<ClockStep>& steps, int64_t first_us,
                                     int64_t time_us);

}  // namespace sextant::log

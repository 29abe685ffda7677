// Commit times as the numbers that the log stores (common/page/time_stamp.h), and back. Core.
//
// A stamp below kAbsoluteStamp counts microseconds since the stamp of the previous commit. Any
// other counts microseconds since 1970. The first stamp of a writer is absolute, and so is one each
// second, so that a consumer that starts in the middle of the log soon knows the time. A stamp
// that goes back is absolute too.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "common/base/instant.h"
#include "common/log/clock_steps.h"
#include "common/page/time_stamp.h"

namespace sextant::compute {

inline constexpr int64_t kAbsoluteStamp = 1'000'000;

// Gives the commits of one writer their times, in LSN order.
class CommitClock {
 public:
  // `earliest_us` counts as the time of the previous commit.
  explicit CommitClock(int64_t earliest_us = 0) : last_us_(std::max(earliest_us, kAbsoluteStamp)) {}

  // Whether the wall clock has jumped ahead since the last call. The next commit is then left
  // without a stamp, so that the skipped times are not taken for a pause in the log.
  bool NoteJump(int64_t now_us, Instant now) {
    const int64_t lead_us = now_us - now.nanos() / 1000;
    const bool has_jumped = lead_us - lead_us_.value_or(lead_us) > log::kClockSlackUs;
    lead_us_ = lead_us;
    if (has_jumped) absolute_us_ = 0;
    return has_jumped;
  }

  // Stamps the last change of a commit, which leads to the page `after`, and returns the commit's
  // time. That time goes back only if the clock was set back by more than the slack.
  int64_t Stamp(int64_t now_us, std::string_view after, page::PageChange* change) {
    if (now_us < last_us_ - log::kClockSlackUs) {
      last_us_ = kAbsoluteStamp;
      absolute_us_ = 0;
    }
    const int64_t time_us = std::min<int64_t>(std::max(now_us, last_us_), page::kMaxTimeStamp);
    const bool is_relative = time_us - absolute_us_ < kAbsoluteStamp;
    if (!is_relative) absolute_us_ = time_us;
    const auto stamp = static_cast<uint64_t>(is_relative ? time_us - last_us_ : time_us);
    if (!page::AddTimeStamp(stamp, after, change)) absolute_us_ = 0;
    return last_us_ = time_us;
  }

 private:
  int64_t last_us_;
  int64_t absolute_us_ = 0;         // the last absolute stamp; 0: the next stamp has to be one
  std::optional<int64_t> lead_us_;  // of the wall clock over the monotonic one
};

// Turns the stamps of consecutive commits into times.
class StampReader {
 public:
  // `previous_us`: the time of the commit before the first one, if it is known.
  explicit StampReader(std::optional<int64_t> previous_us = std::nullopt) : last_us_(previous_us) {}

  // Whether `stamp` is relative to a time that is not known.
  bool LacksBase(std::optional<uint64_t> stamp) const {
    return !last_us_ && stamp && *stamp < kAbsoluteStamp;
  }
  // Must see every commit, also one without a stamp. Empty: the log does not tell its time.
  std::optional<int64_t> Next(std::optional<uint64_t> stamp) {
    if (stamp && *stamp >= kAbsoluteStamp) {
      last_us_ = static_cast<int64_t>(*stamp);
    } else if (stamp && last_us_) {
      *last_us_ += static_cast<int64_t>(*stamp);
    } else {
      last_us_ = std::nullopt;
    }
    return last_us_;
  }

 private:
  std::optional<int64_t> last_us_;
};

}  // namespace sextant::compute

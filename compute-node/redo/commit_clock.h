// Commit times as the numbers that the log stores (common/page/time_stamp.h), and back. Core.
//
// A stamp below kAbsoluteStamp counts microseconds since the stamp of the previous commit. Any
// other counts microseconds since 1970. The first stamp of a writer is absolute, and so is one each
// second, so that a consumer that starts in the middle of the log soon knows the time.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "common/page/time_stamp.h"

namespace sextant::compute {

inline constexpr int64_t kAbsoluteStamp = 1'000'000;

// Gives the commits of one writer their times, in LSN order.
class CommitClock {
 public:
  // No commit gets a time before `earliest_us`.
  explicit CommitClock(int64_t earliest_us = 0) : last_us_(std::max(earliest_us, kAbsoluteStamp)) {}

  // Stamps the last change of a commit, which leads to the page `after`, and returns the commit's
  // time. A clock that was set back does not turn that time back.
  int64_t Stamp(int64_t now_us, std::string_view after, page::PageChange* change) {
    const int64_t time_us = std::min<int64_t>(std::max(now_us, last_us_), page::kMaxTimeStamp);
    const bool is_relative = time_us - absolute_us_ < kAbsoluteStamp;
    if (!is_relative) absolute_us_ = time_us;
    const auto stamp = static_cast<uint64_t>(is_relative ? time_us - last_us_ : time_us);
    if (!page::AddTimeStamp(stamp, after, change)) absolute_us_ = 0;
    return last_us_ = time_us;
  }

 private:
  int64_t last_us_;
  int64_t absolute_us_ = 0;  // the last absolute stamp; 0: the next stamp has to be one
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

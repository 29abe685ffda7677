// See clock_steps.h.
#include "common/log/clock_steps.h"

#include <algorithm>
#include <string>

#include "absl/time/time.h"
#include "common/base/format.h"
#include "common/base/text.h"

namespace sextant::log {
namespace {

constexpr size_t kMostNamedSteps = 6;

// Whether a gap is the other half of a step back: the error that this step corrected, or its
// correction. Any other gap is taken for time that has really passed.
bool IsCounterpart(const ClockStep& gap, const ClockStep& back, bool is_gap_first) {
  const int64_t true_us = is_gap_first ? back.to_us : back.from_us;
  return gap.to_us - gap.from_us >= (back.from_us - back.to_us) / 2 &&
         gap.from_us - kClockSlackUs <= true_us && true_us <= gap.to_us + kClockSlackUs;
}

// The steps back and their counterparts.
std::vector<ClockStep> TrueSteps(const std::vector<ClockStep>& steps) {
  std::vector<bool> is_true(steps.size());
  for (size_t back = 0; back < steps.size(); ++back) {
    for (size_t i = 0; steps[back].is_back() && i < steps.size(); ++i) {
      if (i == back || IsCounterpart(steps[i], steps[back], i < back)) is_true[i] = true;
    }
  }
  std::vector<ClockStep> found;
  for (size_t i = 0; i < steps.size(); ++i) {
    if (is_true[i]) found.push_back(steps[i]);
  }
  return found;
}

absl::Status TimeInDoubt(const std::vector<ClockStep>& steps, bool is_skipped) {
  const auto shown = [](int64_t time_us) { return UtcText(absl::FromUnixMicros(time_us)); };
  std::string list;
  for (size_t i = steps.size() - std::min(steps.size(), kMostNamedSteps); i < steps.size(); ++i) {
    list += Text(list.empty() ? "" : ", and ", "after LSN ", steps[i].after, " from ",
                 shown(steps[i].from_us), " to ", shown(steps[i].to_us));
  }
  return absl::OutOfRangeError(Text("that time is in doubt, because the writer's clock ",
                                    is_skipped ? "skipped it" : "passes it more than once",
                                    ". The clock was set ", list, ". Give an LSN instead"));
}

}  // namespace

absl::StatusOr<ClockSpan> SpanOfTime(const std::vector<ClockStep>& steps, int64_t first_us,
                                     int64_t time_us) {
  const std::vector<ClockStep> bounds = TrueSteps(steps);
  if (bounds.empty()) return ClockSpan();
  std::vector<ClockSpan> spans;
  std::optional<Lsn> after;
  int64_t begin_us = first_us;
  for (const ClockStep& step : bounds) {
    if (begin_us <= time_us && time_us <= step.from_us) spans.push_back({after, step.after});
    after = step.after;
    begin_us = step.to_us;
  }
  // The last span has no end, because the log may not show yet how far the clock has come.
  if (begin_us <= time_us) spans.push_back({after});
  if (spans.size() == 1) return spans.front();
  // The caller finds that such a time is too old.
  if (spans.empty() && time_us < first_us) return ClockSpan{.through = bounds.front().after};
  return TimeInDoubt(bounds, spans.empty());
}

}  // namespace sextant::log

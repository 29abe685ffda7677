// A time is answered if the writer's clock showed it once, and refused otherwise.
#include "common/log/clock_steps.h"

#include <gmock/gmock.h>

#include "common/base/text.h"

namespace sextant::log {
namespace {

using ::testing::HasSubstr;

// For a log that begins at second 1000, and steps in seconds: "AFTER..THROUGH", or the refusal.
std::string SpanAt(std::vector<ClockStep> steps, int64_t second) {
  constexpr int64_t kSecondUs = 1'000'000;
  for (ClockStep& step : steps)
    step = {step.after, step.from_us * kSecondUs, step.to_us * kSecondUs};
  const absl::StatusOr<ClockSpan> span = SpanOfTime(steps, 1000 * kSecondUs, second * kSecondUs);
  if (!span.ok()) return std::string(span.status().message());
  return Text(span->after ? Text(*span->after) : "", "..",
              span->through == ClockSpan().through ? "" : Text(span->through));
}

TEST(ClockStepsTest, OutagesAloneDivideNothing) {
  EXPECT_EQ(SpanAt({{Lsn(10), 2000, 9000}}, 5000), "..");
}

TEST(ClockStepsTest, AClockThatWasAheadCostsOnlyTheTimesItSkippedAndRepeated) {
  const std::vector<ClockStep> steps = {
      {Lsn(10), 2000, 9000}, {Lsn(20), 9003, 2003}, {Lsn(30), 3000, 3500}};
  EXPECT_EQ(SpanAt(steps, 999), "..10");
  EXPECT_EQ(SpanAt(steps, 2000), "..10");
  EXPECT_THAT(SpanAt(steps, 2001), HasSubstr("skipped it. The clock was set after LSN 10 from"));
  EXPECT_THAT(SpanAt(steps, 2002), HasSubstr("and after LSN 20 from"));
  for (const int second : {2003, 3200, 8999, 9004}) EXPECT_EQ(SpanAt(steps, second), "20..");
  EXPECT_THAT(SpanAt(steps, 9001), HasSubstr("more than once"));
}

TEST(ClockStepsTest, AClockThatWasBehindLeavesThePastAlone) {
  const std::vector<ClockStep> steps = {{Lsn(10), 5000, 2000}, {Lsn(20), 2003, 5003}};
  for (const int second : {1999, 2004, 5000}) EXPECT_EQ(SpanAt(steps, second), "..10");
  EXPECT_THAT(SpanAt(steps, 2001), HasSubstr("more than once"));
  EXPECT_THAT(SpanAt(steps, 5001), HasSubstr("skipped it"));
  EXPECT_EQ(SpanAt(steps, 5003), "20..");
}

TEST(ClockStepsTest, ALastingStepBackPutsTheRepeatedTimesInDoubt) {
  // The outage is too short to be what the step corrects.
  const std::vector<ClockStep> steps = {{Lsn(5), 1950, 2050}, {Lsn(10), 5000, 2000}};
  EXPECT_EQ(SpanAt(steps, 1999), "..10");
  for (const int second : {2001, 5000}) {
    EXPECT_THAT(SpanAt(steps, second), HasSubstr("more than once"));
  }
  EXPECT_EQ(SpanAt(steps, 5001), "10..");
}

TEST(ClockStepsTest, AClockThatWasAheadFromTheStartIsForgotten) {
  EXPECT_EQ(SpanAt({{Lsn(10), 1003, 100}}, 500), "10..");
}

}  // namespace
}  // namespace sextant::log

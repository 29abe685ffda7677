// The rules of pace.h, alone and in a model of a node under a lasting load.
#include "storage-node/scheduler/pace.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <vector>

namespace sextant::storage {
namespace {

constexpr uint64_t kMebibyte = 1 << 20;
constexpr PaceOptions kOptions;
constexpr uint64_t kBalanced = kOptions.urgent_bytes + kOptions.balance_bytes;
const Instant kStart = Instant::FromNanos(1'000'000'000);

TEST(PaceTest, RestsShrinkAsTheBacklogGrows) {
  const absl::Duration slice = absl::Milliseconds(1);
  const auto rests = [&](absl::Duration served, Patience patience, uint64_t backlog,
                         uint64_t room) {
    const double urgency = UrgencyOf(kOptions, backlog, room);
    return absl::FDivDuration(RestAfter(slice, served, patience, urgency), slice);
  };
  EXPECT_NEAR(rests(slice, Patience::kHigh, 0, UINT64_MAX), 24, 0.01);
  EXPECT_NEAR(rests(slice, Patience::kLow, 0, UINT64_MAX), 4, 0.01);
  EXPECT_NEAR(rests(slice / 8, Patience::kLow, 0, UINT64_MAX), 2, 0.01) << "a light load";
  EXPECT_EQ(rests({}, Patience::kHigh, 0, UINT64_MAX), 0) << "an idle node";
  EXPECT_NEAR(rests(slice, Patience::kHigh, kOptions.urgent_bytes / 2, UINT64_MAX), 2.57, 0.01);
  EXPECT_EQ(rests(slice, Patience::kHigh, kOptions.urgent_bytes, UINT64_MAX), 0);
  EXPECT_EQ(rests(slice, Patience::kHigh, kMebibyte, 4 * kMebibyte), 0) << "a disk that is full";
  EXPECT_EQ(RestAfter(absl::Hours(1), absl::Hours(1), Patience::kHigh, 0), absl::Milliseconds(100));
}

TEST(PaceTest, NothingWaitsWithASmallBacklogOrBeforeTheFirstRound) {
  IntakeLimit limit(kOptions);
  limit.Received(kMebibyte, 10 * kBalanced, kStart);
  EXPECT_LT(limit.paid_at(), kStart);
  limit.Collected(kMebibyte, absl::Seconds(1));
  limit.Received(kMebibyte, kOptions.urgent_bytes, kStart);
  EXPECT_LT(limit.paid_at(), kStart);
}

TEST(PaceTest, TheBacklogWeighsMoreOnAShortDisk) {
  EXPECT_EQ(WeighBacklog(kOptions, kMebibyte, UINT64_MAX), kMebibyte);
  EXPECT_EQ(WeighBacklog(kOptions, 25 * kMebibyte, 100 * kMebibyte), kOptions.urgent_bytes);
  EXPECT_EQ(WeighBacklog(kOptions, 50 * kMebibyte, 100 * kMebibyte), kBalanced);
  EXPECT_GT(WeighBacklog(kOptions, uint64_t{1} << 40, 0), kBalanced);
  EXPECT_EQ(WeighBacklog(kOptions, 0, 0), 0u) << "a delay would free nothing";
}

TEST(PaceTest, ALightLoadDoesNotWaitAtAnyBacklog) {
  IntakeLimit limit(kOptions);
  limit.Collected(50 * kMebibyte, absl::Seconds(1));
  for (int i = 0; i < 1000; ++i) {
    const Instant now = kStart + absl::Milliseconds(i);
    limit.Received(4096, uint64_t{1} << 40, now);
    ASSERT_LT(limit.paid_at(), now);
  }
}

TEST(PaceTest, AMemberThatCannotSlowTheWriterWaitsAtMostASecond) {
  IntakeLimit limit(kOptions);
  limit.Collected(kMebibyte, absl::Seconds(1));
  for (int i = 0; i < 100; ++i) limit.Received(kMebibyte, uint64_t{1} << 40, kStart);
  EXPECT_EQ(limit.paid_at(), kStart + absl::Seconds(1));
}

// The writer could send twice what the node collects, and each block becomes backlog after a
// minute.
TEST(PaceTest, UnderTwiceTheLoadTheLogLevelsOffAndNoSecondIsWithoutCommits) {
  constexpr uint64_t kBlock = 20'000, kCollectedPerStep = kBlock / 2;  // a step is a millisecond
  constexpr size_t kRetainedSteps = 60'000, kSeconds = 1200;
  IntakeLimit limit(kOptions);
  limit.Collected(1000 * kCollectedPerStep, absl::Seconds(1));
  std::deque<uint64_t> retained(kRetainedSteps);
  std::vector<uint64_t> sent(kSeconds);
  uint64_t backlog = 0, largest_late_backlog = 0;
  for (size_t step = 0; step < 1000 * kSeconds; ++step) {
    const Instant now = kStart + absl::Milliseconds(step);
    retained.push_back(limit.paid_at() <= now ? kBlock : 0);
    limit.Received(retained.back(), backlog, now);
    sent[step / 1000] += retained.back();
    backlog += retained.front();
    retained.pop_front();
    backlog -= std::min(backlog, kCollectedPerStep);
    if (step >= 500 * kSeconds) largest_late_backlog = std::max(largest_late_backlog, backlog);
  }
  EXPECT_LT(largest_late_backlog, 2 * kBalanced);
  EXPECT_GT(*std::ranges::min_element(sent), 500 * kCollectedPerStep);
}

}  // namespace
}  // namespace sextant::storage

// PeriodicTask, PollUntil, Backoff and the names of threads.
#include "common/run/periodic_task.h"

#include <gtest/gtest.h>
#include <pthread.h>

#include <atomic>
#include <string>

#include "common/base/backoff.h"
#include "common/run/outcome.h"
#include "common/run/poll.h"

namespace sextant::run {
namespace {

bool Reaches(const std::atomic<int>& count, int wanted) {
  return PollUntil(absl::Minutes(1), absl::Milliseconds(1), [&] { return count >= wanted; });
}

TEST(PeriodicTaskTest, RepeatsUntilItsStepStopsIt) {
  std::atomic<int> runs = 0;
  PeriodicTask task;
  task.Start("test", [&] {
    if (++runs == 3) task.RequestStop();
    return absl::Microseconds(1);
  });
  ASSERT_TRUE(Reaches(runs, 3));
  task.Stop();
  EXPECT_EQ(runs, 3);
}

TEST(PeriodicTaskTest, AWakeDuringAStepIsNotLost) {
  std::atomic<int> runs = 0;
  PeriodicTask task;
  const auto step = [&] {
    if (++runs == 1) task.WakeNow();
    return absl::InfiniteDuration();
  };
  task.Start("test", step, absl::InfiniteDuration());
  task.WakeNow();
  ASSERT_TRUE(Reaches(runs, 2));
  task.Stop();
  EXPECT_EQ(runs, 2);
}

TEST(PeriodicTaskTest, OnlyAStopEndsASleep) {
  std::atomic<int> runs = 0;
  bool has_slept = true;
  PeriodicTask task;
  task.Start("test", [&] {
    task.WakeNow();
    ++runs;
    has_slept = task.Sleep(absl::Hours(1));
    return absl::ZeroDuration();
  });
  ASSERT_TRUE(Reaches(runs, 1));
  task.Stop();
  EXPECT_FALSE(has_slept);
  EXPECT_EQ(runs, 1);
}

TEST(PeriodicTaskTest, ItsThreadHasTheNameAsFarAsLinuxKeepsIt) {
  const Outcome<std::string> name;
  PeriodicTask task;
  task.Start("longer-than-fifteen", [&] {
    char text[16] = {};
    pthread_getname_np(pthread_self(), text, sizeof(text));
    name.Set(text);
    return absl::InfiniteDuration();
  });
  EXPECT_EQ(name.Take(), "longer-than-fif");
}

TEST(PollUntilTest, ChecksAtOnceAndWhenTheTimeIsOver) {
  int calls = 0;
  EXPECT_FALSE(PollUntil(absl::ZeroDuration(), absl::Hours(1), [&] { return ++calls == 2; }));
  EXPECT_EQ(calls, 1);
  EXPECT_FALSE(PollUntil(absl::Milliseconds(1), absl::Hours(1), [] { return false; }));
  EXPECT_TRUE(
      PollUntil(absl::InfiniteDuration(), absl::Microseconds(1), [&] { return ++calls == 5; }));
}

TEST(BackoffTest, DoublesUpToTheLongestDelayAndStartsAgain) {
  Backoff backoff(absl::Seconds(1), absl::Seconds(5));
  for (const int seconds : {1, 2, 4, 5, 5}) EXPECT_EQ(backoff.Next(), absl::Seconds(seconds));
  Prng prng(1);
  for (int i = 0; i < 100; ++i) {
    const absl::Duration delay = backoff.Next(prng);
    EXPECT_GE(delay, absl::Seconds(2.5));
    EXPECT_LE(delay, absl::Seconds(5));
  }
  backoff.Reset();
  EXPECT_EQ(backoff.Next(), absl::Seconds(1));
}

}  // namespace
}  // namespace sextant::run

// What counts against a thread, and what does not.
#include "common/run/stuck_detector.h"

#include <gtest/gtest.h>

namespace sextant::run {
namespace {

class StuckDetectorTest : public ::testing::Test {
 protected:
  using State = ThreadSample::State;
  static constexpr int kLoop = 1, kOther = 2;

  // Takes `count` samples, and returns the seconds for which `id` is stuck. Each thread uses its
  // entry of `cpu_` in each interval.
  double Sample(int count, int id = kLoop) {
    StuckDetector::Durations stuck_for;
    for (int i = 0; i < count; ++i) {
      for (auto& [thread, sample] : threads_) sample.cpu_time += cpu_[thread];
      stuck_for = detector_.Add(threads_);
    }
    return absl::ToDoubleSeconds(stuck_for[id]);
  }

  StuckDetector detector_{absl::Seconds(1)};
  StuckDetector::Samples threads_ = {{kLoop, {.beats = 0}}, {kOther, {}}};
  std::map<int, absl::Duration> cpu_;
};

TEST_F(StuckDetectorTest, ADeadlockCountsEachIntervalUntilTheNextBeat) {
  EXPECT_EQ(Sample(1), 0);
  EXPECT_EQ(Sample(3), 3);
  threads_[kLoop].beats = 1;
  EXPECT_EQ(Sample(1), 0);
  EXPECT_EQ(Sample(2), 2);
}

TEST_F(StuckDetectorTest, OnlyAThreadWithKnownBeatsCanMissOne) {
  EXPECT_FALSE(detector_.HasMissedBeat(99, 0));
  detector_.Add(threads_);
  EXPECT_TRUE(detector_.HasMissedBeat(kLoop, 0));
  EXPECT_FALSE(detector_.HasMissedBeat(kLoop, 1));
  EXPECT_FALSE(detector_.HasMissedBeat(kOther, 0));
}

TEST_F(StuckDetectorTest, AnEndlessLoopCountsItsCpuTime) {
  threads_[kLoop].state = State::kRunnable;
  cpu_[kLoop] = absl::Milliseconds(250);
  EXPECT_EQ(Sample(9), 2);
}

TEST_F(StuckDetectorTest, APauseOfTheMachineCountsAsOneInterval) {
  threads_[kLoop].state = State::kRunnable;
  cpu_[kLoop] = absl::Hours(1);  // a hypervisor may book the pause as CPU time
  EXPECT_EQ(Sample(2), 1);
}

TEST_F(StuckDetectorTest, WaitingForAProcessorDoesNotCount) {
  threads_[kLoop].state = State::kRunnable;
  EXPECT_EQ(Sample(300), 0);
}

TEST_F(StuckDetectorTest, SleepCountsLessWhileAnotherThreadIsStarved) {
  threads_[kOther].state = State::kRunnable;
  cpu_[kOther] = absl::Milliseconds(20);
  EXPECT_EQ(Sample(9), 2);
  cpu_[kOther] = absl::Milliseconds(500);
  EXPECT_EQ(Sample(2), 4);
}

TEST_F(StuckDetectorTest, StarvationCountsFromTheSampleThatDidNotReadTheState) {
  threads_[kOther].state = State::kUnknown;
  Sample(1);
  threads_[kOther].state = State::kRunnable;
  EXPECT_EQ(Sample(8), 2);
}

TEST_F(StuckDetectorTest, SleepCountsLessWhileAnotherThreadWaitsForTheDisk) {
  threads_[kOther].state = State::kInDiskWait;
  EXPECT_EQ(Sample(9), 2);
}

TEST_F(StuckDetectorTest, AHungSyncCountsFullyOnAnOverloadedMachine) {
  threads_[kOther].state = State::kRunnable;
  threads_[kLoop].is_syncing = true;
  EXPECT_EQ(Sample(4), 3);
  threads_[kLoop].state = State::kInDiskWait;
  EXPECT_EQ(Sample(2), 5);
}

TEST_F(StuckDetectorTest, PagingCountsOnlyItsCpuTime) {
  threads_[kLoop].state = State::kInDiskWait;
  cpu_[kLoop] = absl::Milliseconds(125);
  EXPECT_EQ(Sample(9), 1);
}

TEST_F(StuckDetectorTest, LongWorkIsStuckOnlyIfItsThreadStaysStopped) {
  for (const State state : {State::kSleeping, State::kRunnable, State::kInDiskWait}) {
    threads_[kOther].state = state;
    EXPECT_EQ(Sample(30, kOther), 0);
  }
  threads_[kOther].state = State::kStopped;
  EXPECT_EQ(Sample(4, kOther), 3);
  cpu_[kOther] = absl::Milliseconds(10);  // as under strace
  EXPECT_EQ(Sample(30, kOther), 0);
}

TEST_F(StuckDetectorTest, AStopCountsFromTheSampleThatDidNotReadTheState) {
  threads_[kOther].state = State::kUnknown;
  EXPECT_EQ(Sample(5, kOther), 0);
  threads_[kOther].state = State::kStopped;
  EXPECT_EQ(Sample(3, kOther), 3);
}

TEST_F(StuckDetectorTest, AThreadThatHasEndedIsForgotten) {
  EXPECT_EQ(Sample(4), 3);
  threads_.erase(kLoop);
  EXPECT_EQ(Sample(1), 0);
}

}  // namespace
}  // namespace sextant::run

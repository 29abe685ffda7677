// The pool's wake-ups: one worker at a time is on its way, and still nothing that waits is left
// behind while a worker is idle; nor while all of them are at work that takes long.
#include "common/run/worker_pool.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <vector>

#include "absl/synchronization/notification.h"
#include "tests/support/await.h"

namespace sextant::run {
namespace {

constexpr int kThreads = 4;

TEST(WorkerPoolTest, WorkBehindBlockedWorkersRunsOnTheIdleOne) {
  absl::Notification release;
  std::atomic<int> blocked{0}, done{0};
  WorkerPool pool("test", kThreads);
  for (int i = 0; i < kThreads - 1; ++i) {
    pool.Post([&] {
      ++blocked;
      release.WaitForNotification();
    });
  }
  for (int i = 0; i < 100; ++i) pool.Post([&] { ++done; });
  EXPECT_TRUE(testing::Await([&] { return blocked == kThreads - 1 && done == 100; }));
  release.Notify();
}

TEST(WorkerPoolTest, ABurstReachesEveryWorkerIfEachBlocks) {
  absl::Notification release;
  std::atomic<int> blocked{0};
  WorkerPool pool("test", kThreads);
  for (int round = 0; round < kThreads; ++round) {
    pool.Post([&] {
      ++blocked;
      release.WaitForNotification();
    });
  }
  EXPECT_TRUE(testing::Await([&] { return blocked == kThreads; }));
  release.Notify();
}

TEST(WorkerPoolTest, LongWorkGivesItsPlaceToOthersAndEndsInTheirStead) {
  std::atomic<int> blocked{0}, done{0};
  WorkerPool pool("test", kThreads);
  for (int round = 0; round < 3; ++round) {
    absl::Notification release;
    for (int i = 0; i < 3 * kThreads; ++i) {
      pool.Post([&] {
        ++blocked;
        release.WaitForNotification();
        --blocked;
      });
    }
    for (int i = 0; i < 100; ++i) pool.Post([&] { ++done; });
    pool.After(absl::Milliseconds(1), [&] { ++done; });
    EXPECT_TRUE(testing::Await([&] { return blocked == 3 * kThreads && done == 101; }));
    release.Notify();
    EXPECT_TRUE(testing::Await([&] { return blocked == 0 && pool.threads() == kThreads; }));
    done = 0;
  }
}

TEST(WorkerPoolTest, WhatHasWaitedForTooLongGoesFirst) {
  constexpr int kOthers = 30;
  absl::Notification release;
  std::atomic<int> begun{0}, begun_before{-1};
  WorkerPool pool("test", 1);
  for (int i = 0; i < kOthers; ++i) {
    pool.Post([&] {
      ++begun;
      release.WaitForNotification();
    });
  }
  pool.Post(
      [&] {
        begun_before = begun.load();
        release.Notify();
      },
      Now());
  EXPECT_TRUE(testing::Await([&] { return begun == kOthers; }));
  EXPECT_LT(begun_before, kOthers);
}

TEST(WorkerPoolTest, WorkThatPostsAndTimersAreAllRun) {
  std::atomic<int> done{0};
  WorkerPool pool("test", kThreads);
  for (int i = 0; i < 1000; ++i) {
    pool.Post([&] { pool.Post([&] { ++done; }); });
    pool.After(absl::Microseconds(i), [&] { ++done; });
  }
  EXPECT_TRUE(testing::Await([&] { return done == 2000; }));
}

TEST(WorkerPoolTest, APoolWithAQueueLimitRefusesWork) {
  std::promise<void> begun, released;
  std::atomic<int> done = 0;
  WorkerPool pool("test", 1, /*max_queued=*/2);
  pool.Post([&] {
    begun.set_value();
    released.get_future().wait();
  });
  begun.get_future().wait();
  for (const bool is_taken : {true, true, false})
    EXPECT_EQ(pool.TryPost([&] { ++done; }), is_taken);
  released.set_value();
  pool.Stop();
  EXPECT_EQ(done, 2);
}

TEST(WorkerPoolTest, StopRunsWhatWasPosted) {
  std::atomic<int> done{0};
  WorkerPool pool("test", kThreads);
  for (int i = 0; i < 100; ++i) pool.Post([&] { ++done; });
  pool.Stop();
  EXPECT_EQ(done, 100);
}

}  // namespace
}  // namespace sextant::run

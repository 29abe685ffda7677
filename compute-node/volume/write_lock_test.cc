// WriteLock: order, time-outs, shutdown, and that quick holders do not nest.
#include "compute-node/volume/write_lock.h"

#include <atomic>
#include <future>
#include <thread>
#include <vector>

#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

constexpr auto kLongWait = absl::Minutes(10);

TEST(WriteLock, GivesAFreeLockAtOnce) {
  WriteLock lock;
  auto guard = lock.AcquireBlocking(kLongWait);
  ASSERT_TRUE(guard.ok());
  EXPECT_TRUE(guard->is_held());
  EXPECT_EQ(lock.waiting(), 0u);
}

TEST(WriteLock, ServesWaitersInOrder) {
  WriteLock lock;
  auto first = lock.AcquireBlocking(kLongWait);
  std::vector<int> order;
  std::vector<WriteLock::Guard> held(3);
  for (int i = 0; i < 3; ++i) {
    lock.Acquire(kLongWait, [&, i](absl::StatusOr<WriteLock::Guard> guard) {
      order.push_back(i);
      held[i] = *std::move(guard);
    });
  }
  EXPECT_EQ(lock.waiting(), 3u);
  EXPECT_TRUE(order.empty());
  first->Release();
  EXPECT_EQ(order, std::vector<int>({0}));
  held[0].Release();
  held[1] = WriteLock::Guard();  // assignment releases too
  EXPECT_EQ(order, std::vector<int>({0, 1, 2}));
}

TEST(WriteLock, TimesOutAWaiterAndServesTheNext) {
  WriteLock lock;
  auto first = lock.AcquireBlocking(kLongWait);
  std::promise<WriteLock::Guard> next;
  auto late =
      std::async(std::launch::async, [&] { return lock.AcquireBlocking(absl::Milliseconds(1)); });
  EXPECT_EQ(late.get().status().code(), absl::StatusCode::kDeadlineExceeded);
  lock.Acquire(kLongWait,
               [&](absl::StatusOr<WriteLock::Guard> t) { next.set_value(*std::move(t)); });
  first->Release();
  EXPECT_TRUE(next.get_future().get().is_held());
}

// A first waiter who finds the write lock free is served without the timer's help; the next one
// behind it has its deadline all the same.
TEST(WriteLock, TimesOutWhoCameBehindOneThatWasNotServedYet) {
  absl::StatusOr<WriteLock::Guard> served = absl::UnknownError("not yet");
  for (int attempt = 0; !served.ok(); ++attempt) {  // on a busy machine it may time out first
    ASSERT_LT(attempt, 100) << "the first waiter is never served: " << served.status();
    WriteLock lock;
    std::promise<absl::StatusCode> late;
    lock.Acquire(kLongWait, [&](absl::StatusOr<WriteLock::Guard> guard) {
      guard->Release();  // free, but nobody is served before this callback returns
      lock.Acquire(absl::Milliseconds(1),
                   [&](absl::StatusOr<WriteLock::Guard> t) { served = std::move(t); });
      lock.Acquire(absl::Milliseconds(2),
                   [&](absl::StatusOr<WriteLock::Guard> t) { late.set_value(t.status().code()); });
    });
    auto told = late.get_future();
    ASSERT_EQ(told.wait_for(std::chrono::minutes(1)), std::future_status::ready);
    if (served.ok()) {
      EXPECT_EQ(told.get(), absl::StatusCode::kDeadlineExceeded);
    }
  }
}

TEST(WriteLock, ManyWhoDropItInTheirCallbackDoNotNest) {
  WriteLock lock(200'000);
  auto first = lock.AcquireBlocking(kLongWait);
  int served = 0;
  for (int i = 0; i < 100'000; ++i) {
    lock.Acquire(kLongWait, [&](absl::StatusOr<WriteLock::Guard>) { ++served; });
  }
  first->Release();
  EXPECT_EQ(served, 100'000);
}

TEST(WriteLock, ShutdownRefusesWaitersAndGuardsOutliveIt) {
  absl::StatusCode refused = absl::StatusCode::kOk;
  absl::StatusOr<WriteLock::Guard> held;
  {
    WriteLock lock;
    held = lock.AcquireBlocking(kLongWait);
    lock.Acquire(kLongWait,
                 [&](absl::StatusOr<WriteLock::Guard> t) { refused = t.status().code(); });
  }
  EXPECT_EQ(refused, absl::StatusCode::kUnavailable);
  held->Release();
}

TEST(WriteLock, ItsLastHolderIsWaitedFor) {
  WriteLock lock;
  auto held = lock.AcquireBlocking(kLongWait);
  lock.Shutdown();
  EXPECT_FALSE(lock.AwaitFree(absl::Milliseconds(1)));
  std::thread holder([&] { held->Release(); });
  EXPECT_TRUE(lock.AwaitFree(kLongWait));
  holder.join();
  EXPECT_TRUE(lock.AwaitFree(absl::ZeroDuration()));
}

TEST(WriteLock, RefusesMoreThanItsBound) {
  WriteLock lock(1);
  auto first = lock.AcquireBlocking(kLongWait);
  lock.Acquire(kLongWait, [](absl::StatusOr<WriteLock::Guard>) {});
  EXPECT_EQ(lock.AcquireBlocking(kLongWait).status().code(), absl::StatusCode::kResourceExhausted);
}

TEST(WriteLock, ExcludesThreads) {
  WriteLock lock;
  int counter = 0;  // guarded by the write lock alone
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&] {
      for (int i = 0; i < 500; ++i) {
        auto guard = lock.AcquireBlocking(kLongWait);
        ASSERT_TRUE(guard.ok());
        ++counter;
      }
    });
  }
  for (auto& thread : threads) thread.join();
  EXPECT_EQ(counter, 2000);
}

}  // namespace
}  // namespace sextant::compute

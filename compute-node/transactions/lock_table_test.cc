// Tests of LockTable.
#include "compute-node/transactions/lock_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "common/base/prng.h"

namespace sextant::sql {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Verdict = LockTable::Verdict;
using Waiter = LockTable::Waiter;

constexpr LockOwner kAnn(1), kBob(2), kCy(3);

LockRequest Shared(LockKey key) { return {.key = key, .is_shared = true}; }
LockRequest Named(LockKey key) { return {.key = key, .is_named = true}; }

class Locks : public ::testing::Test {
 protected:
  void End(LockOwner owner) { table_.EndTransaction(owner, std::nullopt); }

  LockTable table_;
};

TEST_F(Locks, AReaderDoesNotOvertakeAWaitingWriter) {
  EXPECT_EQ(table_.Acquire(kAnn, Shared(1)), Verdict::kGranted);
  EXPECT_EQ(table_.Acquire(kBob, {1}), Verdict::kWaiting);
  EXPECT_EQ(table_.Acquire(kCy, Shared(1)), Verdict::kWaiting);
  EXPECT_THAT(table_.HoldersAhead(kBob), ElementsAre(kAnn));
  End(kAnn);
  EXPECT_THAT(table_.TakeWoken(), ElementsAre(kBob));
  EXPECT_EQ(table_.EndWait(kBob), Verdict::kGranted);
  End(kBob);
  EXPECT_THAT(table_.TakeWoken(), ElementsAre(kCy));
}

TEST_F(Locks, AnEndedWaitLetsThoseBehindItIn) {
  table_.Acquire(kAnn, Shared(1));
  table_.Acquire(kBob, {1});
  table_.Acquire(kCy, Shared(1));
  EXPECT_EQ(table_.EndWait(kBob), Verdict::kWaiting);
  EXPECT_THAT(table_.TakeWoken(), ElementsAre(kCy));
}

TEST_F(Locks, AWaitThatWouldDeadlockIsRefused) {
  table_.Acquire(kAnn, {1});
  table_.Acquire(kBob, Named(2));
  table_.Acquire(kCy, {3});
  EXPECT_EQ(table_.Acquire(kAnn, Named(2)), Verdict::kWaiting);
  EXPECT_EQ(table_.Acquire(kBob, Shared(3)), Verdict::kWaiting);
  EXPECT_EQ(table_.Acquire(kCy, Shared(1)), Verdict::kDeadlock);
  EXPECT_FALSE(table_.IsWaiting(kCy));
}

TEST_F(Locks, OfTwoWhoShareALockOnlyOneMayWaitToHaveItAlone) {
  table_.Acquire(kAnn, Shared(1));
  table_.Acquire(kBob, Shared(1));
  EXPECT_EQ(table_.Acquire(kCy, {1}), Verdict::kWaiting);
  EXPECT_EQ(table_.Acquire(kAnn, {1}), Verdict::kWaiting);
  EXPECT_EQ(table_.Acquire(kBob, {1}), Verdict::kDeadlock);
  End(kBob);
  EXPECT_THAT(table_.TakeWoken(), ElementsAre(kAnn));
}

TEST_F(Locks, NamedLocksOutlastTransactions) {
  table_.Acquire(kAnn, Named(1));
  table_.Acquire(kBob, Named(2));
  End(kAnn);
  EXPECT_EQ(table_.Acquire(kBob, Named(1)), Verdict::kWaiting);
  EXPECT_EQ(table_.Acquire(kAnn, Named(2)), Verdict::kNamedDeadlock);
  table_.Release(kAnn, 1);
  EXPECT_EQ(table_.HolderOf(1), kBob);
}

TEST_F(Locks, TheHolderOfTheWriteLockWinsADeadlockOverRows) {
  table_.Acquire(kAnn, {1});
  table_.Acquire(kCy, {2});
  EXPECT_EQ(table_.AwaitWriteLock(kAnn), Verdict::kWaiting);
  EXPECT_EQ(table_.Acquire(kBob, {1}, Waiter::kHoldsWriteLock), Verdict::kWaiting);
  EXPECT_THAT(table_.TakeWoken(), ElementsAre(kAnn));
  EXPECT_EQ(table_.EndWait(kAnn), Verdict::kDeadlock);
  End(kAnn);
  EXPECT_EQ(table_.EndWait(kBob), Verdict::kGranted);
  EXPECT_EQ(table_.Acquire(kBob, {2}, Waiter::kHoldsWriteLock), Verdict::kWaiting);
  EXPECT_EQ(table_.AwaitWriteLock(kCy), Verdict::kDeadlock);
}

TEST_F(Locks, TheHolderOfTheWriteLockLosesADeadlockOverANamedLock) {
  table_.Acquire(kAnn, Named(1));
  table_.AwaitWriteLock(kAnn);
  EXPECT_EQ(table_.Acquire(kBob, Named(1), Waiter::kHoldsWriteLock), Verdict::kDeadlock);
  EXPECT_THAT(table_.TakeWoken(), IsEmpty());
}

TEST_F(Locks, TheYoungestTicketLosesADeadlock) {
  table_.Acquire(kAnn, {1});
  table_.Acquire(kBob, {2});
  table_.Acquire(kCy, {3});
  EXPECT_EQ(table_.Acquire(kBob, {3}, Waiter::kPlain, Ticket(7)), Verdict::kWaiting);
  EXPECT_EQ(table_.Acquire(kCy, {1}, Waiter::kPlain, Ticket(6)), Verdict::kWaiting);
  EXPECT_EQ(table_.Acquire(kAnn, {2}), Verdict::kDeadlock);
  EXPECT_EQ(table_.Acquire(kAnn, {2}, Waiter::kPlain, Ticket(8)), Verdict::kDeadlock);
  EXPECT_THAT(table_.TakeWoken(), IsEmpty());
  EXPECT_EQ(table_.Acquire(kAnn, {2}, Waiter::kPlain, Ticket(5)), Verdict::kWaiting);
  EXPECT_THAT(table_.TakeWoken(), ElementsAre(kBob));
  EXPECT_EQ(table_.EndWait(kBob), Verdict::kDeadlock);
  End(kBob);
  EXPECT_EQ(table_.EndWait(kAnn), Verdict::kGranted);
}

TEST_F(Locks, ATicketCostsNoOwnerWhoseRollbackWouldNotHelp) {
  table_.Acquire(kAnn, {1});
  table_.Acquire(kBob, Named(2));
  table_.Acquire(kCy, {3});
  EXPECT_EQ(table_.Acquire(kBob, {1}, Waiter::kPlain, Ticket(2)), Verdict::kWaiting);
  EXPECT_EQ(table_.Acquire(kCy, Named(2)), Verdict::kWaiting);
  EXPECT_EQ(table_.Acquire(kAnn, {3}, Waiter::kPlain, Ticket(1)), Verdict::kDeadlock);
  EXPECT_THAT(table_.TakeWoken(), IsEmpty());
}

TEST_F(Locks, AWaitThatCouldCloseACycleThroughOtherShardsIsRefused) {
  table_.Acquire(kAnn, {1});
  table_.Acquire(kCy, {2});
  table_.SetAway(kAnn, true);
  EXPECT_EQ(table_.Acquire(kBob, {1}, Waiter::kSpansShards), Verdict::kDeadlock);
  EXPECT_EQ(table_.Acquire(kBob, {2}, Waiter::kSpansShards), Verdict::kWaiting);
  EXPECT_EQ(table_.Acquire(kCy, {1}), Verdict::kDeadlock);
  table_.SetAway(kAnn, false);
  EXPECT_EQ(table_.Acquire(kCy, {1}), Verdict::kWaiting);
}

TEST_F(Locks, OfACycleThroughOtherShardsOnlyTheLastToGoAwayFails) {
  table_.Acquire(kAnn, {1});
  table_.Acquire(kBob, {2});
  EXPECT_FALSE(table_.WouldDeadlock(kAnn, {2}));
  table_.SetAway(kAnn, true);
  EXPECT_TRUE(table_.WouldDeadlock(kBob, {1}));
  table_.SetAway(kBob, true);
  EXPECT_EQ(table_.Acquire(kAnn, {2}, Waiter::kSpansShards), Verdict::kWaiting);
}

TEST_F(Locks, NoConflictingCommitIsOverlooked) {
  table_.Acquire(kAnn, {1});
  table_.Acquire(kAnn, Shared(2));
  table_.EndTransaction(kAnn, Lsn(5));
  EXPECT_EQ(table_.LastCommit(Shared(1)), Lsn(5));
  EXPECT_EQ(table_.LastCommit(Shared(2)), Lsn(0));
  EXPECT_EQ(table_.LastCommit({2}), Lsn(5));
  for (LockKey key = 10; key < 300'000; ++key) {
    table_.TryAcquire(kAnn, {key});
    table_.EndTransaction(kAnn, Lsn(key));
  }
  for (LockKey key = 10; key < 300'000; key += 997) ASSERT_GE(table_.LastCommit({key}), Lsn(key));
  EXPECT_EQ(table_.LastCommit({299'000}), Lsn(299'000));
}

// Owners that take random locks never all wait, and never hold locks that conflict.
TEST_F(Locks, RandomOwnersAlwaysMakeProgress) {
  constexpr uint64_t kOwners = 6;
  Prng prng(1);
  std::map<LockOwner, LockRequest> asked;
  std::map<LockKey, std::map<LockOwner, bool>> holders;  // whether it only shares the lock
  const auto grant = [&](LockOwner owner) {
    const LockRequest request = asked.extract(owner).mapped();
    auto& of_key = holders[request.key];
    of_key.try_emplace(owner, true).first->second &= request.is_shared;
    for (const auto& [holder, shares] : of_key) ASSERT_TRUE(shares || of_key.size() == 1) << holder;
  };
  const auto end = [&](LockOwner owner) {
    asked.erase(owner);
    for (auto& [key, of_key] : holders) of_key.erase(owner);
    End(owner);
  };
  int deadlocks = 0;
  for (int step = 0; step < 50'000; ++step) {
    ASSERT_LT(asked.size(), kOwners) << "all wait at step " << step;
    const LockOwner owner(1 + prng.Below(kOwners));
    if (asked.contains(owner)) continue;
    const LockRequest request = asked[owner] = {prng.Below(8), prng.OneIn(2)};
    const bool ends = prng.OneIn(5);
    const Verdict verdict = ends ? Verdict::kWaiting : table_.Acquire(owner, request);
    deadlocks += verdict == Verdict::kDeadlock ? 1 : 0;
    if (verdict == Verdict::kGranted) grant(owner);
    if (ends || verdict == Verdict::kDeadlock) end(owner);
    for (const LockOwner woken : table_.TakeWoken()) {
      ASSERT_EQ(table_.EndWait(woken), Verdict::kGranted);
      grant(woken);
    }
  }
  EXPECT_GT(deadlocks, 100);
  for (uint64_t owner = 1; owner <= kOwners; ++owner) {
    table_.EndWait(LockOwner(owner));
    End(LockOwner(owner));
  }
  EXPECT_TRUE(table_.empty());
}

}  // namespace
}  // namespace sextant::sql

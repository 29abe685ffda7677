// Tests of RowLockTable.
#include "compute-node/transactions/row_lock_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/prng.h"

namespace sextant::sql {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Verdict = RowLockTable::Verdict;

constexpr TransactionId kAnn(1), kBob(2), kCy(3);
constexpr LockMode kShared = LockMode::kShared, kExclusive = LockMode::kExclusive;

class RowLocks : public ::testing::Test {
 protected:
  Verdict Acquire(TransactionId owner, RowKey key, LockMode mode) {
    return table_.Acquire(owner, key, mode, now_);
  }

  RowLockTable table_;
  Instant now_;
};

TEST_F(RowLocks, AReaderDoesNotOvertakeAWaitingWriter) {
  EXPECT_EQ(Acquire(kAnn, 1, kShared), Verdict::kGranted);
  EXPECT_EQ(Acquire(kBob, 1, kExclusive), Verdict::kWaiting);
  EXPECT_EQ(Acquire(kCy, 1, kShared), Verdict::kWaiting);
  table_.Release(kAnn, now_);
  EXPECT_THAT(table_.TakeGranted(), ElementsAre(kBob));
  table_.Release(kBob, now_);
  EXPECT_THAT(table_.TakeGranted(), ElementsAre(kCy));
}

TEST_F(RowLocks, ACancelledWaitLetsThoseBehindItIn) {
  Acquire(kAnn, 1, kShared);
  Acquire(kBob, 1, kExclusive);
  Acquire(kCy, 1, kShared);
  table_.CancelWait(kBob, now_);
  EXPECT_THAT(table_.TakeGranted(), ElementsAre(kCy));
}

TEST_F(RowLocks, AWaitThatWouldDeadlockIsRefused) {
  Acquire(kAnn, 1, kExclusive);
  Acquire(kBob, 2, kExclusive);
  Acquire(kCy, 3, kExclusive);
  EXPECT_EQ(Acquire(kAnn, 2, kShared), Verdict::kWaiting);
  EXPECT_EQ(Acquire(kBob, 3, kShared), Verdict::kWaiting);
  EXPECT_EQ(Acquire(kCy, 1, kShared), Verdict::kWouldDeadlock);
}

TEST_F(RowLocks, OfTwoWhoShareALockOnlyOneMayWaitToHaveItAlone) {
  Acquire(kAnn, 1, kShared);
  Acquire(kBob, 1, kShared);
  EXPECT_EQ(Acquire(kCy, 1, kExclusive), Verdict::kWaiting);
  EXPECT_EQ(Acquire(kAnn, 1, kExclusive), Verdict::kWaiting);
  EXPECT_EQ(Acquire(kBob, 1, kExclusive), Verdict::kWouldDeadlock);
  table_.Release(kBob, now_);
  EXPECT_THAT(table_.TakeGranted(), ElementsAre(kAnn));
}

TEST_F(RowLocks, OnlyAHolderWhoKeptOthersWaitingIsPreempted) {
  Acquire(kAnn, 1, kExclusive);
  Acquire(kBob, 2, kExclusive);
  Acquire(kBob, 1, kExclusive);
  Acquire(kCy, 1, kExclusive);
  now_ = now_ + RowLockTable::kPatience;
  table_.Release(kAnn, now_);
  EXPECT_THAT(table_.TakeGranted(), ElementsAre(kBob));
  table_.Preempt(kCy, now_);
  EXPECT_THAT(table_.TakeGranted(), IsEmpty());
  table_.Preempt(kCy, now_ + RowLockTable::kPatience);
  EXPECT_THAT(table_.TakeGranted(), ElementsAre(kCy));
  EXPECT_FALSE(table_.IsHeldByOthers(kCy, 2));
}

TEST_F(RowLocks, ACommitIsRememberedForItsRowsAlone) {
  const RowKey changed[] = {7};
  table_.NoteCommit(changed, Lsn(40));
  EXPECT_EQ(table_.LastCommit(7), Lsn(40));
  EXPECT_EQ(table_.LastCommit(7 + (1 << 20)), Lsn(0));
}

TEST_F(RowLocks, SomebodyCanAlwaysGoOnAndNothingIsLeft) {
  constexpr uint64_t kOwners = 5;
  Prng prng(1);
  for (int step = 0; step < 100'000; ++step) {
    const TransactionId owner(prng.Between(1, kOwners));
    now_ = now_ + absl::Milliseconds(100);
    if (table_.IsWaiting(owner)) {
      if (prng.OneIn(20)) table_.Preempt(owner, now_);
      if (prng.OneIn(20)) table_.CancelWait(owner, now_);
    } else if (prng.OneIn(5)) {
      table_.Release(owner, now_);
    } else {
      Acquire(owner, prng.Below(4), prng.OneIn(2) ? kShared : kExclusive);
    }
    uint64_t waiting = 0;
    for (uint64_t id = 1; id <= kOwners; ++id) waiting += table_.IsWaiting(TransactionId(id));
    ASSERT_LT(waiting, kOwners) << "step " << step;
  }
  for (uint64_t id = 1; id <= kOwners; ++id) table_.Release(TransactionId(id), now_);
  EXPECT_TRUE(table_.empty());
}

}  // namespace
}  // namespace sextant::sql

// What schedule_test.cc does not judge: that cuts and write locks make progress cheaply.
#include <gtest/gtest.h>

#include "sql/shard/commit/cut.h"
#include "sql/shard/commit/lock_order.h"
#include "sql/shard/commit/participant.h"

namespace sextant::shard {
namespace {

TEST(LockOrderTest, AFreeLowerWriteLockCostsNoReplay) {
  LockOrder order;
  order.Join(ShardNumber(2));
  ASSERT_EQ(order.Next({}).size(), 1u);
  ASSERT_TRUE(order.Next({Answer()}).empty());
  order.Join(ShardNumber(0));
  EXPECT_EQ(order.Next({}).at(0).time, absl::ZeroDuration());
  EXPECT_TRUE(order.Next({Answer()}).empty());
  EXPECT_TRUE(order.holds_all());
}

TEST(LockOrderTest, ATransactionThatCannotYieldWaitsForALimitedTime) {
  LockOrder order;
  order.JoinConcurrent(ShardNumber(2));
  order.Join(ShardNumber(0));
  ASSERT_EQ(order.Next({}).at(0).shard, kFirstShard);
  ASSERT_EQ(order.Next({{Answer::kRefused}}).at(0).kind, Step::kYield);
  EXPECT_EQ(order.Next({{Answer::kRefused}}).at(0).time, LockOrder::kPatienceOutOfOrder);
  EXPECT_TRUE(order.Next({{Answer::kRefused}}).empty());
  EXPECT_FALSE(order.holds_all());
}

TEST(ParticipantTest, OverlappingCutsDoNotHoldRepliesForEver) {
  Participant participant;
  const Instant start;
  const absl::Duration time = absl::Milliseconds(2);
  const uint64_t first = participant.Hold(Lsn(5), start, time);
  EXPECT_EQ(participant.Hold(Lsn(6), start + time / 2, time), first);
  participant.Release(first);
  EXPECT_EQ(participant.Shown(Lsn(7)), Lsn(5));
  participant.Expire(start + time);
  EXPECT_EQ(participant.Shown(Lsn(7)), Lsn(7));
  participant.Hold(Lsn(7), start + time, time);
  participant.Release(first);
  EXPECT_EQ(participant.Shown(Lsn(8)), Lsn(7));
}

TEST(CutTest, HoldsForLongerAfterAShardHasMoved) {
  Cut cut(1);
  ASSERT_EQ(cut.Next({}).at(0).time, Cut::kFirstHold);
  ASSERT_EQ(cut.Next({{.lsn = Lsn(1)}}).at(0).kind, Step::kConfirm);
  EXPECT_EQ(cut.Next({{.lsn = Lsn(2)}}).at(0).time, 2 * Cut::kFirstHold);
}

TEST(CutTest, WaitsForTheOutcomeOfASplitToAnUnknownShard) {
  Cut cut(1);
  cut.Next({});
  cut.Next({{.lsn = Lsn(4), .promise = Promise{7, ShardNumber(1)}}});
  ASSERT_EQ(cut.Next({{.lsn = Lsn(4)}}).at(0).kind, Step::kAdvance);
  EXPECT_TRUE(cut.Next({{.lsn = Lsn(6)}}).empty());
  EXPECT_EQ(cut.lsns(), std::vector{Lsn(6)});
}

}  // namespace
}  // namespace sextant::shard

// What is kept for consumers, and for how long.
#include "compute-node/consumers/consumer_positions.h"

#include <gtest/gtest.h>

namespace sextant::compute {
namespace {

class ConsumerPositionsTest : public ::testing::Test {
 protected:
  // Adds commits of 1,000 bytes, each after `pause`.
  void Commit(int count, absl::Duration pause = absl::Seconds(1), bool is_write = true) {
    for (int i = 0; i < count; ++i) {
      positions_.AddCommit(newest_ = newest_.Next(), 1000, now_ += pause, is_write);
    }
  }
  std::optional<Lsn> KeptAfter(absl::Duration pause) {
    positions_.Expire(Lsn(), now_, /*has_all=*/true);
    positions_.Expire(Lsn(), now_ += pause, /*has_all=*/true);
    return positions_.KeptFrom();
  }
  void Name(absl::Duration keep, uint64_t max_bytes, ConsumerPosition stored = {}) {
    positions_.SetNamed({{"c", keep, max_bytes, stored}}, {newest_, newest_});
  }

  ConsumerPositions positions_{absl::Minutes(1)};
  absl::Time now_ = absl::UnixEpoch();
  Lsn newest_;
};

TEST_F(ConsumerPositionsTest, TheLastFileIsKeptUntilAWriteHasBeenMissedForLong) {
  Commit(5);
  positions_.Report("any", Lsn(3), {Lsn(1), Lsn(5)});
  Commit(2, absl::Seconds(1), /*is_write=*/false);
  EXPECT_EQ(KeptAfter(absl::Hours(1000)), Lsn(3));
  Commit(1);
  EXPECT_EQ(KeptAfter(absl::Seconds(59)), Lsn(3));
  EXPECT_EQ(KeptAfter(absl::Seconds(1)), std::nullopt);
}

TEST_F(ConsumerPositionsTest, ANamedConsumerIsKeptWithinItsSize) {
  Name(absl::Hours(1000), 10'000'000);
  Commit(9'000, absl::Milliseconds(1));
  EXPECT_EQ(KeptAfter(absl::Hours(1)), Lsn());
  Commit(100'000, absl::Milliseconds(1));
  const uint64_t kept = newest_.value() - KeptAfter({}).value_or(Lsn()).value();
  EXPECT_LE(kept, 10'000);
  EXPECT_GE(kept, 9'600);
  EXPECT_EQ(positions_.List(now_)[0].kept_bytes, 1000 * kept);
}

TEST_F(ConsumerPositionsTest, ANamedConsumerIsKeptWithinItsTime) {
  Name(absl::Hours(10), UINT64_MAX);
  Commit(100'000);
  const uint64_t kept = newest_.value() - KeptAfter({}).value_or(Lsn()).value();
  EXPECT_GE(kept, 36'000);
  EXPECT_LE(kept, 37'500);
}

TEST_F(ConsumerPositionsTest, OnlyWritesCountAsLagAndAsProgressToStore) {
  Name(absl::Hours(10), UINT64_MAX);
  Commit(3);
  positions_.Report("c", Lsn(2), {Lsn(1), Lsn(3)});
  ASSERT_EQ(positions_.Unstored().size(), 1);
  Commit(1, absl::Seconds(5), /*is_write=*/false);
  Name(absl::Hours(10), UINT64_MAX, {Lsn(1), Lsn(3)});
  EXPECT_EQ(positions_.List(now_ + absl::Hours(1))[0].lag_bytes, 0);
  positions_.Report("c", Lsn(2), {Lsn(1), Lsn(4)});
  EXPECT_TRUE(positions_.Unstored().empty());
  Commit(2, absl::Minutes(10));
  EXPECT_EQ(positions_.List(now_)[0].lag, absl::Minutes(10));
  EXPECT_EQ(positions_.List(now_)[0].lag_bytes, 2000);
  EXPECT_EQ(KeptAfter(absl::Hours(1)), Lsn(1));
}

TEST_F(ConsumerPositionsTest, TimeThatMayNotHavePassedExpiresNothing) {
  Name(absl::Hours(10), UINT64_MAX);
  Commit(100);
  positions_.SetPause(now_, absl::Hours(1000));
  EXPECT_EQ(KeptAfter(absl::Hours(1009)), Lsn());
  EXPECT_GE(KeptAfter(absl::Hours(2)), Lsn(90));
}

}  // namespace
}  // namespace sextant::compute

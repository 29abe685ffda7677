// What lies above a read point, how much and since when.
#include "compute-node/writer/held_log.h"

#include <gtest/gtest.h>

namespace sextant::compute {
namespace {

Instant Second(double seconds) { return Instant() + absl::Seconds(seconds); }

TEST(HeldLog, CountsFromWhenAnLsnWasTheNewest) {
  HeldLog log;
  EXPECT_EQ(log.Above(Lsn(5)).bytes, 0u);
  log.Note(Lsn(10), 1000, Second(1));
  log.Note(Lsn(20), 1500, Second(2));
  log.Note(Lsn(20), 1500, Second(3));
  log.Note(Lsn(30), 1600, Second(4));
  EXPECT_EQ(log.Above(Lsn(30)).age, absl::ZeroDuration());
  EXPECT_EQ(log.Above(Lsn(30)).bytes, 0u);
  EXPECT_EQ(log.Above(Lsn(20)).bytes, 100u);
  EXPECT_EQ(log.Above(Lsn(20)).age, absl::ZeroDuration()) << "it was the newest until now";
  EXPECT_EQ(log.Above(Lsn(10)).bytes, 600u);
  EXPECT_EQ(log.Above(Lsn(10)).age, absl::Seconds(2));
  EXPECT_EQ(log.Above(Lsn(1)).bytes, 600u);
  EXPECT_EQ(log.Above(Lsn(1)).age, absl::Seconds(3));
}

// A database that nobody writes to has no old read points, however long they are open.
TEST(HeldLog, OnlyWhatWasSupersededIsOld) {
  HeldLog log;
  EXPECT_EQ(log.NewestBefore(absl::ZeroDuration()), Lsn());
  log.Note(Lsn(10), 0, Second(0));
  log.Note(Lsn(10), 0, Second(1000));
  EXPECT_EQ(log.NewestBefore(absl::Seconds(500)), Lsn(10));
  log.Note(Lsn(11), 9, Second(1001));
  EXPECT_EQ(log.NewestBefore(absl::Seconds(500)), Lsn(10));
  log.Note(Lsn(11), 9, Second(1502));
  EXPECT_EQ(log.NewestBefore(absl::Seconds(500)), Lsn(11));
  EXPECT_EQ(log.NewestBefore(absl::Seconds(2000)), Lsn());
}

TEST(HeldLog, IsRightToAThirtiethOverAnHour) {
  HeldLog log;
  for (int tick = 0; tick <= 4 * 3600; ++tick) log.Note(Lsn(tick), 100 * tick, Second(tick / 4.0));
  for (const int seconds : {1, 10, 60, 600, 3599}) {
    const HeldLog::Held held = log.Above(Lsn(4 * (3600 - seconds)));
    EXPECT_NEAR(absl::ToDoubleSeconds(held.age), seconds, 0.5 + seconds / 30.0);
    EXPECT_NEAR(static_cast<double>(held.bytes), 400.0 * seconds, 200 + 400 * seconds / 30.0);
    const Lsn newest = log.NewestBefore(absl::Seconds(seconds));
    EXPECT_NEAR(static_cast<double>(newest.value()), 4.0 * (3600 - seconds),
                2 + 4 * seconds / 30.0);
  }
  log.Forget(Lsn(4 * 1800));
  EXPECT_GE(log.Above(Lsn(4 * 1800)).age, absl::Seconds(1700));
  EXPECT_LE(log.Above(Lsn()).age, absl::Seconds(1900));
}

TEST(HeldLog, KnowsTheOldestCommitWithinABudget) {
  HeldLog log;
  for (uint64_t i = 1; i <= 5; ++i) log.Note(Lsn(10 * i), 100 * i, Instant() + absl::Seconds(i));
  EXPECT_EQ(log.OldestWithin(400, 0), Lsn());
  EXPECT_EQ(log.OldestWithin(400, 1), Lsn(10));
  EXPECT_EQ(log.OldestWithin(250, 0), Lsn(30));
  EXPECT_EQ(log.OldestWithin(0, 0), Lsn(50));
}

}  // namespace
}  // namespace sextant::compute

// In a large volume the groups take turns, and an idle group gets no heartbeats.
#include <algorithm>
#include <map>
#include <vector>

#include "compute-node/writer/group_sweep.h"
#include "compute-node/writer/writer.h"
#include "compute-node/writer/writer_testing.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

TEST(GroupSweep, VisitsEveryGroupOfASmallVolumeAtEveryTick) {
  GroupSweep sweep({.max_eager_groups = 3}, absl::Seconds(1));
  for (int tick = 0; tick < 2; ++tick) {
    EXPECT_THAT(sweep.Next(3, Instant()), ::testing::ElementsAre(PgId(0), PgId(1), PgId(2)));
  }
}

TEST(GroupSweep, GivesTheGroupsOfALargeVolumeTurns) {
  GroupSweep sweep({.max_eager_groups = 3, .groups_per_turn = 4}, absl::Milliseconds(100));
  sweep.SetBusy(PgId(5), true);
  std::map<uint32_t, int> visits;
  for (int ms = 0; ms < 600; ms += 10) {
    for (const PgId pg : sweep.Next(10, Instant() + absl::Milliseconds(ms))) ++visits[pg.value()];
  }
  for (uint32_t pg = 0; pg < 10; ++pg) EXPECT_EQ(visits[pg], pg == 0 || pg == 5 ? 60 : 2) << pg;
}

// Two groups, which count as many.
class LargeVolumeHeartbeats : public ::testing::Test {
 protected:
  LargeVolumeHeartbeats() {
    rig_.AllUp();
    Idle();
    rig_.sends.clear();
  }
  void Idle() {
    for (int tick = 0; tick < 50; ++tick) rig_.Tick(now_ms_ += 100);
  }
  // Commits a change to a page of `pg`, and lets time pass.
  Lsn Commit(uint32_t pg) {
    const Lsn lsn = rig_.Append({10 * pg + 1});
    rig_.AckBy(pg, {0, 1, 2, 3, 4, 5}, lsn.value());
    Idle();
    return lsn;
  }
  std::vector<log::BatchHeader> TakeHeartbeats(uint32_t pg) {
    std::vector<log::BatchHeader> headers;
    for (const auto& send : rig_.sends) {
      if (send.member == testing::At(pg, 0) && send.batch.header.record_count == 0) {
        headers.push_back(send.batch.header);
      }
    }
    rig_.SentTo(testing::At(pg, 0));
    return headers;
  }

  testing::WriterRig rig_{testing::WithoutIdleChecks({.sweep = {.max_eager_groups = 1}})};
  int64_t now_ms_ = 0;
};

TEST_F(LargeVolumeHeartbeats, AnIdleGroupHearsNothingOfOtherGroups) {
  Commit(0);
  ASSERT_EQ(TakeHeartbeats(1).size(), 1u) << "PGMRPL has passed its records";
  for (int i = 0; i < 5; ++i) Commit(0);
  EXPECT_TRUE(TakeHeartbeats(1).empty());
}

TEST_F(LargeVolumeHeartbeats, Group0LearnsOfEveryVdl) {
  const Lsn lsn = Commit(1);
  const auto heartbeats = TakeHeartbeats(0);
  ASSERT_EQ(heartbeats.size(), 1u);
  EXPECT_EQ(heartbeats[0].vdl, lsn);
}

TEST_F(LargeVolumeHeartbeats, AGroupLearnsThatItsRecordsAreDurableAndLaterThatTheyMayBeCollected) {
  rig_.writer.OpenReadPoint(Lsn(40));
  const Lsn lsn = Commit(1);
  auto heartbeats = TakeHeartbeats(1);
  ASSERT_EQ(heartbeats.size(), 1u);
  EXPECT_EQ(heartbeats[0].pg_lsn_at_vdl, lsn);
  EXPECT_EQ(heartbeats[0].held_by_all, lsn);
  EXPECT_EQ(heartbeats[0].pgmrpl, Lsn(40));

  rig_.writer.CloseReadPoint(Lsn(40));
  Idle();
  Commit(0);
  heartbeats = TakeHeartbeats(1);
  ASSERT_EQ(heartbeats.size(), 1u);
  EXPECT_EQ(heartbeats[0].pgmrpl, lsn);
}

TEST_F(LargeVolumeHeartbeats, AMemberThatReturnsLearnsWhatItLacks) {
  rig_.AckBy(1, {0}, 30);  // A member that owed an answer would also be asked for that.
  rig_.writer.MemberDown(testing::At(1, 0));
  const Lsn lsn = Commit(0);
  rig_.writer.MemberUp(testing::At(1, 0), testing::Ready(testing::At(1, 0), 30));
  Idle();
  const auto heartbeats = TakeHeartbeats(1);
  ASSERT_EQ(heartbeats.size(), 1u);
  EXPECT_EQ(heartbeats[0].vdl, lsn);
}

}  // namespace
}  // namespace sextant::compute

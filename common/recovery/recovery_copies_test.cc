// Recovery with members in copied data directories, and with members that contradict it.
#include "common/recovery/recovery_testing.h"
#include "gmock/gmock.h"

namespace sextant::compute::testing {
namespace {

class CopiesStory : public RecoveryStory {
 protected:
  void Copy(std::initializer_list<int> slots) {
    for (const int slot : slots) {
      members_[slot].is_copy = true;
      members_[slot].copies = {{.node = kNodes[slot], .lineage = slot + 1u, .generation = 9}};
    }
  }
  void RunWithout(std::initializer_list<int> slots) {
    for (int slot = 0; slot < 6; ++slot)
      members_[slot].is_up = std::ranges::count(slots, slot) == 0;
    for (int round = 0; round < 3; ++round) {
      Tick(absl::Seconds(1));
      RunTo(Phase::kOpen);
    }
  }
  void Fail(std::initializer_list<int> slots, const absl::Status& why) {
    for (const int slot : slots) {
      recovery_.EpochRaised({PgId(0), static_cast<quorum::Slot>(slot)}, why, now_);
    }
  }
};

TEST_F(CopiesStory, RestoredMembersDoNotOpenTheVolume) {
  Copy({2, 3});
  members_[0].scl = members_[1].scl = Lsn(30);
  RunWithout({0, 1});
  Fail({0, 1}, absl::UnavailableError("down"));
  RunWithout({0, 1});
  EXPECT_EQ(recovery_.phase(), Phase::kFence);
  EXPECT_THAT(recovery_.Describe(), ::testing::HasSubstr("of az2-a, az2-b were copied"));
  RunWithout({});
  ASSERT_EQ(recovery_.phase(), Phase::kOpen);
  EXPECT_EQ(recovery_.result().vdl, Lsn(30));
  EXPECT_TRUE(members_[2].is_copy) << "only the writer admits it";
}

TEST_F(CopiesStory, ACopiedClusterOpensOnceTheMissingMembersHaveFailed) {
  Copy({0, 1, 2, 3, 4, 5});
  RunWithout({0, 1});
  EXPECT_EQ(recovery_.phase(), Phase::kFence);
  Fail({0, 1}, absl::UnavailableError("down"));
  RunWithout({0, 1});
  ASSERT_EQ(recovery_.phase(), Phase::kOpen);
  EXPECT_FALSE(members_[2].is_copy);
}

TEST_F(CopiesStory, CopiesBesideAnOriginalNeedAllMembers) {
  Copy({2, 3, 4});
  members_[0].scl = Lsn(30);
  RunWithout({0, 1});
  Fail({0, 1}, absl::UnavailableError("down"));
  RunWithout({0});
  EXPECT_EQ(recovery_.phase(), Phase::kFence);
  RunWithout({});
  ASSERT_EQ(recovery_.phase(), Phase::kOpen);
  EXPECT_EQ(recovery_.result().vdl, Lsn(30));
}

TEST_F(CopiesStory, ADisplacedOriginalDoesNotCount) {
  members_[3].copies = {{.node = kNodes[0], .lineage = 1, .generation = 9}};
  RunWithout({4, 5});
  EXPECT_EQ(recovery_.phase(), Phase::kFence);
  RunWithout({5});
  EXPECT_EQ(recovery_.phase(), Phase::kOpen);
}

TEST_F(CopiesStory, TheWriterStartsHaltedIfAMemberIsAhead) {
  members_[0].truncations = {{.epoch = VolumeEpoch(2), .vdl = Lsn(1), .upper = Lsn(2)}};
  members_[0].known_vdl = members_[0].scl = Lsn(30);
  RunWithout({0, 1, 2});
  recovery_.NodeAnswered(kNodes[0], protocol::NodeStatus{.segments = {Status(0)}}, now_);
  RunWithout({0, 1});
  ASSERT_EQ(recovery_.phase(), Phase::kOpen);
  EXPECT_THAT(recovery_.result().ahead.Describe(), ::testing::HasSubstr("on az1-a are ahead"));
}

TEST_F(CopiesStory, ARefusalThatNoRetryEndsIsNamed) {
  RunWithout({0, 1, 2});
  Fail({0, 1, 2}, absl::InvalidArgumentError("would annul lsn 30"));
  EXPECT_THAT(recovery_.Describe(),
              ::testing::HasSubstr("az1-a, az1-b, az2-a contradict the others (would annul"));
}

}  // namespace
}  // namespace sextant::compute::testing

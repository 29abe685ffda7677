// Stories of recovery from members that may have had more than they hold.
#include "common/recovery/witnesses.h"

#include "common/recovery/recovery_testing.h"
#include "gmock/gmock.h"

namespace sextant::compute::testing {
namespace {

class WitnessStory : public RecoveryStory {
 protected:
  // The VDL at which the volume opens; nullopt: recovery waits or has failed.
  std::optional<Lsn> OpensAt() {
    for (int i = 0; i < 5; ++i) {
      Tick(absl::Seconds(1));
      RunTo(Phase::kOpen);
    }
    if (recovery_.phase() != Phase::kOpen) return std::nullopt;
    return recovery_.result().vdl;
  }
};

// Every mix of members that are missing, in doubt, damaged or intact, when none holds LSN 21.
TEST(Witnesses, AreTooFewExactlyIfAWriteQuorumMayHaveHadMore) {
  for (int mix = 0; mix < 1 << (2 * quorum::kMembers); ++mix) {
    enum Kind { kMissing, kInDoubt, kDamaged, kIntact };
    std::array<int, 4> counts = {};
    Testimonies members;
    for (quorum::Slot slot = 0; slot < quorum::kMembers; ++slot) {
      const int kind = (mix >> (2 * slot)) & 3;
      ++counts.at(kind);
      if (kind == kMissing) continue;
      members[slot] = {Lsn(20), Lsn(kind == kIntact ? 0 : 21), kind == kDamaged};
    }
    const int may_have_had =
        counts[kMissing] + counts[kDamaged] > 0 ? quorum::kMembers - counts[kIntact] : 0;
    const quorum::SlotSet witnesses = WitnessesOf(members, {0, 1, 2, 3, 4, 5}, Lsn(20));
    EXPECT_EQ(witnesses.size() < quorum::kReadQuorum, may_have_had >= quorum::kWriteQuorum) << mix;
  }
}

TEST_F(WitnessStory, TwoDoubtsWaitForAZoneThatMayHaveTheCommit) {
  for (const int slot : {0, 1}) members_[slot] = {.is_up = false, .scl = Lsn(21)};
  for (const int slot : {2, 3}) members_[slot].may_have_had = Lsn(21);
  EXPECT_EQ(OpensAt(), std::nullopt);
  EXPECT_THAT(recovery_.Describe(),
              ::testing::HasSubstr("az2-a, az2-b may have lost later commits; waiting for az1-a, "
                                   "az1-b; if no other copy can return, run `sextant volume repair "
                                   "--accept-loss --lost az1-a,az1-b`"));
  members_[1].is_up = true;
  EXPECT_EQ(OpensAt(), Lsn(21));
}

TEST_F(WitnessStory, OneCopyThatCoversTheDoubtsOpensWithoutAZone) {
  for (const int slot : {0, 1}) members_[slot].is_up = false;
  for (const int slot : {2, 3, 4}) members_[slot].may_have_had = Lsn(21);
  members_[5].scl = Lsn(21);
  EXPECT_EQ(OpensAt(), Lsn(21));
}

TEST_F(WitnessStory, SixTornTailsOpen) {
  for (ScriptedMember& member : members_) member.may_have_had = protocol::kAnyLsn;
  EXPECT_EQ(OpensAt(), Lsn(20));
}

TEST_F(WitnessStory, OneIntactCopyCoversTheMarksOfFiveDamagedOnes) {
  for (const int slot : {0, 1, 2, 3, 4}) {
    members_[slot] = {.scl = Lsn(12), .is_damaged = true, .may_have_had = Lsn(20)};
  }
  EXPECT_EQ(OpensAt(), Lsn(20));
}

TEST_F(WitnessStory, AMemberThatKnowsOfMoreOutweighsTheWitnesses) {
  members_[0].known_vdl = Lsn(21);
  EXPECT_EQ(OpensAt(), std::nullopt);
}

class LastResortStory : public WitnessStory {
 protected:
  LastResortStory() {
    recovery_ = Recovery(kVolume, kMe, kNodes, {.lal = 1000, .accepts_loss_after = Lsn(22)});
    for (ScriptedMember& member : members_) {
      member = {.scl = Lsn(20), .is_damaged = true, .may_have_had = Lsn(25)};
    }
  }
};

TEST_F(LastResortStory, WaitsForTheBestCopyAndLeavesOutEpochs) {
  members_[5].scl = Lsn(22);
  EXPECT_EQ(OpensAt(), Lsn(22));
  EXPECT_EQ(recovery_.epoch(), VolumeEpoch(104));
}

TEST_F(LastResortStory, LosesNoMoreThanWasAccepted) {
  EXPECT_EQ(OpensAt(), std::nullopt);
  EXPECT_TRUE(absl::IsDataLoss(recovery_.error()));
  EXPECT_TRUE(members_[0].truncations.empty());
}

}  // namespace
}  // namespace sextant::compute::testing

// Stories of recovery over two protection groups that keep another region's log.
#include <array>
#include <variant>
#include <vector>

#include "common/recovery/recovery.h"
#include "common/recovery/recovery_testing.h"
#include "common/volume/mirror_claim.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// The log is of one-record commits: group 0 has the even LSNs, group 1 the odd ones.
class MirrorStory : public ::testing::Test {
 protected:
  using Phase = Recovery::Phase;
  using Group = std::array<protocol::SegmentStatus, 6>;

  MirrorStory() {
    claim_.descriptor.geometry = claim_.descriptor.geometry.Grown(2);
    for (uint32_t pg = 0; pg < 2; ++pg) {
      for (quorum::Slot slot = 0; slot < 6; ++slot) {
        groups_[pg][slot] = {.segment = {testing::kVolume, PgId(pg)},
                             .descriptor = claim_.descriptor,
                             .membership = testing::SixMembers(),
                             .slot = slot,
                             .epoch = claim_.epoch,
                             .writer = volume::MirrorOf(claim_.writer),
                             .truncations = claim_.truncations};
      }
    }
    MirrorThrough(20);
  }

  // All members have the log through `vdl`, which is even, and know it.
  void MirrorThrough(uint64_t vdl) {
    for (uint64_t pg = 0; pg < 2; ++pg) {
      for (protocol::SegmentStatus& member : groups_[pg]) {
        member.known_vdl = Lsn(vdl);
        member.scl = member.pg_lsn_at_vdl = Lsn(vdl - pg);
      }
    }
  }
  static void CopyPagesAsOf(uint64_t lsn, protocol::SegmentStatus* member) {
    member->scl = member->log_start = member->read_floor = Lsn(lsn);
  }

  void Start(const Recovery::Options& options) {
    recovery_ = Recovery(testing::kVolume, testing::kMe, testing::kNodes, options);
    duties_.clear();
    recovery_.Start(Instant());
  }
  // Carries out the next duty; false: there is none.
  bool Step() {
    for (Recovery::Duty& duty : recovery_.TakeDuties()) duties_.push_back(std::move(duty));
    if (duties_.empty()) return false;
    const Recovery::Duty duty = std::move(duties_.front());
    duties_.erase(duties_.begin());
    std::visit([this](const auto& kind) { CarryOut(kind); }, duty);
    return true;
  }
  void RunTo(Phase phase) {
    while (recovery_.phase() != phase && Step()) continue;
  }
  Phase Recover(const Recovery::Options& options) {
    Start(options);
    RunTo(Phase::kOpen);
    return recovery_.phase();
  }

  void CarryOut(const Recovery::AskNode& duty) {
    const auto slot = *testing::SixMembers().SlotOf(duty.node);
    const protocol::NodeStatus status{.segments = {groups_[0][slot], groups_[1][slot]}};
    recovery_.NodeAnswered(duty.node, status, Instant());
  }
  void CarryOut(const Recovery::RaiseEpoch& duty) {
    protocol::SegmentStatus& member = groups_[duty.member.pg.value()][duty.member.slot];
    member.epoch = duty.request.epoch;
    member.writer = duty.request.writer;
    member.truncations = duty.request.truncations;
    if (const auto& members = duty.request.membership) member.membership = *members;
    if (duty.request.copy_goal.vdl > member.copy_goal.vdl)
      member.copy_goal = duty.request.copy_goal;
    recovery_.EpochRaised(duty.member, member, Instant(), duty.round);
  }
  void CarryOut(const Recovery::ReadLog& duty) {
    const protocol::SegmentStatus& member = groups_[duty.member.pg.value()][duty.member.slot];
    if (duty.request.after < member.log_start) {
      return recovery_.LogRead(duty.member, absl::OutOfRangeError("collected"), Instant());
    }
    protocol::ReadLogReply reply{.scl = member.scl};
    for (uint64_t lsn = duty.request.after.value() + 1; lsn <= member.scl.value(); ++lsn) {
      if (lsn % 2 != duty.member.pg.value()) continue;
      reply.records.push_back({.header = {.lsn = Lsn(lsn),
                                          .prev_volume_lsn = Lsn(lsn - 1),
                                          .prev_pg_lsn = Lsn(lsn - 2),
                                          .is_cpl = true}});
    }
    recovery_.LogRead(duty.member, reply, Instant());
  }
  void CarryOut(const Recovery::CreateSegment&) { ADD_FAILURE() << "only a repair creates"; }
  void CarryOut(const Recovery::SendBatch& duty) { told_.push_back(duty.batch.header.vdl); }

  protocol::VolumeClaim claim_{
      .descriptor = {.volume = testing::kVolume},
      .epoch = VolumeEpoch(4),
      .writer = WriterId(40),
      .truncations = {{.epoch = VolumeEpoch(4), .vdl = Lsn(0), .upper = Lsn(2)}},
      .vdl = Lsn(50),
      .tails = {Lsn(50), Lsn(49)}};
  const Recovery::Options alone_{.adoption = Adoption()}, promotion_{.takes_region = true};
  std::array<Group, 2> groups_;
  Recovery recovery_{testing::kVolume, testing::kMe, testing::kNodes, {}};
  std::vector<Recovery::Duty> duties_;
  std::vector<Lsn> told_;
};

TEST_F(MirrorStory, TailsFitTheVdlWhileAnotherMirrorGoesOn) {
  for (const bool collects : {false, true}) {
    MirrorThrough(20);
    Start(alone_);
    RunTo(Phase::kFence);
    while (groups_[0][5].scl == Lsn(20) && Step()) {
      const auto* next = std::get_if<Recovery::RaiseEpoch>(&duties_.front());
      if (next != nullptr && next->member.pg == PgId(1)) MirrorThrough(30);  // group 0 has answered
    }
    for (auto& member : groups_[1]) member.log_start = Lsn(collects ? 29 : 0);
    RunTo(Phase::kOpen);
    ASSERT_EQ(recovery_.phase(), Phase::kOpen) << recovery_.Describe();
    const Lsn vdl = recovery_.result().vdl;
    EXPECT_EQ(vdl, Lsn(collects ? 30 : 21));
    EXPECT_THAT(recovery_.result().pg_tails,
                ElementsAre(Lsn(collects ? 30 : 20), Lsn(collects ? 29 : 21)));
  }
}

TEST_F(MirrorStory, AnAnswerToAnEarlierQuestionDoesNotCount) {
  Start(alone_);
  RunTo(Phase::kFence);
  for (const Group& group : groups_) {
    for (const auto& member : group) {
      recovery_.EpochRaised({member.segment.pg, member.slot}, member, Instant(), /*round=*/0);
    }
  }
  EXPECT_EQ(recovery_.phase(), Phase::kFence);
}

TEST_F(MirrorStory, ACopyGoesOnThoughOneGroupWasNeverToldOfIt) {
  ASSERT_EQ(Recover({.adoption = Adoption{.claim = claim_, .begins_there = true}}), Phase::kOpen);
  for (auto& member : groups_[0]) {
    CopyPagesAsOf(50, &member);
    member.known_vdl = member.pg_lsn_at_vdl = Lsn(50);
  }
  ASSERT_EQ(Recover(alone_), Phase::kOpen) << recovery_.Describe();
  EXPECT_EQ(recovery_.result().vdl, Lsn(50));
  EXPECT_THAT(recovery_.result().pg_tails, ElementsAre(Lsn(50), Lsn(49)));
  EXPECT_EQ(Recover(promotion_), Phase::kFailed);
}

TEST_F(MirrorStory, GoalsThatReachedOneGroupOnlyOpenNothing) {
  for (auto& member : groups_[0]) member.copy_goal = {Lsn(50), Lsn(50)};
  ASSERT_EQ(Recover(alone_), Phase::kFailed);
  EXPECT_EQ(recovery_.error().code(), absl::StatusCode::kUnavailable);
  ASSERT_EQ(Recover({.adoption = Adoption{.claim = claim_}}), Phase::kOpen);
  EXPECT_TRUE(recovery_.result().is_doubtful);
  EXPECT_EQ(recovery_.result().vdl, Lsn());
}

TEST_F(MirrorStory, AGroupThatCopiedALaterStateIsToldNothing) {
  for (auto& member : groups_[1]) CopyPagesAsOf(45, &member);
  ASSERT_EQ(Recover(alone_), Phase::kFailed);
  ASSERT_EQ(Recover({.adoption = Adoption{.claim = claim_}}), Phase::kOpen);
  EXPECT_TRUE(recovery_.result().is_doubtful);
  EXPECT_THAT(recovery_.result().pg_tails, ElementsAre(Lsn(), Lsn()));
  EXPECT_THAT(told_, IsEmpty());
}

TEST_F(MirrorStory, APromotionDoesWithoutOneMemberThatCopiedALaterState) {
  CopyPagesAsOf(45, &groups_[1][0]);
  ASSERT_EQ(Recover(promotion_), Phase::kOpen) << recovery_.Describe();
  EXPECT_EQ(recovery_.result().vdl, Lsn(20));
  EXPECT_THAT(recovery_.result().pg_tails, ElementsAre(Lsn(20), Lsn(19)));
}

}  // namespace
}  // namespace sextant::compute

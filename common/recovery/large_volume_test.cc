// The recovery of a volume with many groups repeats no claim that is in flight.
#include <map>
#include <utility>
#include <variant>
#include <vector>

#include "common/recovery/recovery.h"
#include "common/recovery/recovery_testing.h"
#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

class LargeVolumeRecovery : public ::testing::Test {
 protected:
  static constexpr uint32_t kGroups = 100;

  LargeVolumeRecovery() {
    recovery_.Start(now_);
    AnswerDiscovery();
  }

  void AnswerDiscovery() {
    for (quorum::Slot slot = 0; slot < quorum::kMembers; ++slot) {
      protocol::NodeStatus node;
      for (uint32_t pg = 0; pg < kGroups; ++pg) node.segments.push_back(Empty({PgId(pg), slot}));
      recovery_.NodeAnswered(testing::kNodes[slot], node, now_);
    }
  }

  static protocol::SegmentStatus Empty(MemberAddress member) {
    return {
        .segment = {testing::kVolume, member.pg},
        .descriptor = {.volume = testing::kVolume, .geometry = volume::Geometry().Grown(kGroups)},
        .membership = testing::SixMembers(),
        .slot = member.slot};
  }

  // The claims of the next ten seconds, which are not answered.
  std::vector<Recovery::RaiseEpoch> Wait() {
    std::vector<Recovery::RaiseEpoch> claims;
    for (int tick = 0; tick < 100; ++tick) {
      now_ = now_ + absl::Milliseconds(100);
      recovery_.Tick(now_);
      for (Recovery::Duty& duty : recovery_.TakeDuties()) {
        if (auto* claim = std::get_if<Recovery::RaiseEpoch>(&duty))
          claims.push_back(std::move(*claim));
      }
    }
    return claims;
  }

  void Accept(const Recovery::RaiseEpoch& claim) {
    protocol::SegmentStatus status = Empty(claim.member);
    status.epoch = claim.request.epoch;
    status.writer = claim.request.writer;
    status.truncations = claim.request.truncations;
    status.membership = *claim.request.membership;
    recovery_.EpochRaised(claim.member, status, now_, claim.round);
  }

  static std::map<uint32_t, int> CountByGroup(const std::vector<Recovery::RaiseEpoch>& claims) {
    std::map<uint32_t, int> counts;
    for (const Recovery::RaiseEpoch& claim : claims) ++counts[claim.member.pg.value()];
    return counts;
  }

  Recovery recovery_{testing::kVolume, testing::kMe, testing::kNodes, {.max_attempts_if_large = 2}};
  Instant now_;
};

TEST_F(LargeVolumeRecovery, OnlyGroup0IsClaimedAgainWhileTheNodesAreBusy) {
  std::map<uint32_t, int> counts = CountByGroup(Wait());
  EXPECT_EQ(counts[0], 20 * quorum::kMembers) << "twice a second, as a sign of life";
  for (uint32_t pg = 1; pg < kGroups; ++pg) EXPECT_EQ(counts[pg], quorum::kMembers) << pg;
}

TEST_F(LargeVolumeRecovery, AFailedClaimIsRepeatedAndSettledGroupsAreLeftAlone) {
  for (const Recovery::RaiseEpoch& claim : Wait()) {
    if (claim.member.pg != PgId(7)) {
      Accept(claim);
    } else {
      recovery_.EpochRaised(claim.member, absl::DeadlineExceededError("late"), now_, claim.round);
    }
  }
  const std::vector<Recovery::RaiseEpoch> again = Wait();
  std::map<uint32_t, int> counts = CountByGroup(again);
  counts.erase(0);
  EXPECT_EQ(counts, (std::map<uint32_t, int>{{7, quorum::kMembers}}));

  for (const Recovery::RaiseEpoch& claim : again) Accept(claim);
  for (int round = 0; round < 3; ++round) {
    for (const Recovery::RaiseEpoch& claim : Wait()) Accept(claim);
  }
  EXPECT_EQ(recovery_.phase(), Recovery::Phase::kOpen) << recovery_.Describe();
}

TEST_F(LargeVolumeRecovery, YieldsToARivalThatRefusesItsSecondClaim) {
  const absl::Status superseded = absl::FailedPreconditionError("a higher epoch is promised");
  Recovery::RaiseEpoch claim = Wait().at(0);
  recovery_.EpochRaised(claim.member, superseded, now_, claim.round);
  ASSERT_EQ(recovery_.phase(), Recovery::Phase::kDiscover);
  Wait();
  AnswerDiscovery();
  claim = Wait().at(0);
  recovery_.EpochRaised(claim.member, superseded, now_, claim.round);
  EXPECT_EQ(recovery_.phase(), Recovery::Phase::kFailed);
  EXPECT_TRUE(LostToRival(recovery_.error())) << recovery_.error();
  EXPECT_FALSE(LostToRival(superseded));
}

}  // namespace
}  // namespace sextant::compute

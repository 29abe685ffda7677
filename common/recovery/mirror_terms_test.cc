// Stories of mirrors that open one protection group with and without a term. mirror_terms.h.
#include <array>
#include <variant>

#include "common/recovery/recovery_testing.h"
#include "common/volume/mirror_claim.h"
#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

class TermStory : public ::testing::Test {
 protected:
  static constexpr VolumeEpoch kEpoch{4};

  TermStory() {
    for (quorum::Slot slot = 0; slot < 6; ++slot) {
      segments_[slot] = {.segment = {testing::kVolume, PgId(0)},
                         .descriptor = {.volume = testing::kVolume},
                         .membership = volume::TakenOver(testing::SixMembers(), kEpoch),
                         .slot = slot,
                         .epoch = kEpoch,
                         .writer = volume::MirrorOf(WriterId(40)),
                         .truncations = {{.epoch = kEpoch, .vdl = Lsn(0), .upper = Lsn(2)}}};
    }
  }

  // Members answer in the order of their slots.
  RecoveredVolume Open(const Adoption& adoption) {
    Recovery recovery(testing::kVolume, testing::kMe, testing::kNodes, {.adoption = adoption});
    Instant now;
    recovery.Start(now);
    for (int round = 0; round < 50 && recovery.phase() < Recovery::Phase::kOpen; ++round) {
      for (const Recovery::Duty& duty : recovery.TakeDuties()) CarryOut(duty, now, &recovery);
      now = now + absl::Milliseconds(100);
      recovery.Tick(now);
    }
    EXPECT_EQ(recovery.phase(), Recovery::Phase::kOpen) << recovery.Describe();
    return recovery.phase() == Recovery::Phase::kOpen ? recovery.result() : RecoveredVolume();
  }

  void CarryOut(const Recovery::Duty& duty, Instant now, Recovery* recovery) {
    if (const auto* ask = std::get_if<Recovery::AskNode>(&duty)) {
      const auto slot = *testing::SixMembers().SlotOf(ask->node);
      recovery->NodeAnswered(ask->node, protocol::NodeStatus{.segments = {segments_[slot]}}, now);
    } else if (const auto* raise = std::get_if<Recovery::RaiseEpoch>(&duty)) {
      recovery->EpochRaised(raise->member, Raise(raise->member.slot, raise->request), now,
                            raise->round);
    } else if (const auto* read = std::get_if<Recovery::ReadLog>(&duty)) {
      protocol::ReadLogReply reply{.scl = segments_[read->member.slot].scl};
      if (reply.scl > Lsn()) reply.records.push_back({.header = {.lsn = Lsn(1), .is_cpl = true}});
      recovery->LogRead(read->member, reply, now);
    }
  }

  absl::StatusOr<protocol::SegmentStatus> Raise(quorum::Slot slot,
                                                const protocol::RaiseEpochRequest& request) {
    if (slot >= 6) return absl::NotFoundError("never made");
    protocol::SegmentStatus& segment = segments_[slot];
    if (request.epoch > segment.epoch) segment.term = {};
    if (request.term < segment.term) return absl::FailedPreconditionError("fenced");
    segment.epoch = request.epoch;
    segment.writer = request.writer;
    if (slot != older_) segment.term = request.term;
    if (request.membership->epoch > segment.membership.epoch) {
      if (appends_until_taken_over_) segment.scl = Lsn(1);
      segment.membership = *request.membership;
    }
    return segment;
  }

  std::array<protocol::SegmentStatus, 6> segments_;
  quorum::Slot older_ = quorum::kMaxSlots;  // this member knows no terms
  bool appends_until_taken_over_ = false;   // an earlier mirror does
};

TEST_F(TermStory, MirrorsShareTheClaimUntilOneWantsATermAndNeverAfterwards) {
  EXPECT_EQ(Open({}).term, MirrorTerm());
  const RecoveredVolume first = Open({.wants_term = true});
  EXPECT_TRUE(first.is_term_exclusive);
  EXPECT_EQ(volume::FormatMembershipEpoch(first.memberships.at(0).epoch), "4.1.2");
  EXPECT_EQ(Open({}).term, MirrorTerm(2));

  const protocol::VolumeClaim next_writer{.descriptor = segments_[0].descriptor,
                                          .epoch = kEpoch.Next(),
                                          .writer = WriterId(50),
                                          .truncations = segments_[0].truncations};
  EXPECT_EQ(volume::FormatMembershipEpoch(Open({.claim = next_writer}).memberships.at(0).epoch),
            "5.1.2");
}

TEST_F(TermStory, AChangeThatOnlyTheFenceMeetsNeedsATermToo) {
  segments_[3].membership = *volume::BeginChange(segments_[3].membership, 5, {"az3-c", "az3"});
  EXPECT_EQ(Open({}).term, MirrorTerm(1));
}

TEST_F(TermStory, ATermOnAMemberThatAlwaysAnswersTooLateForDiscoveryIsOvertaken) {
  segments_[3].term = MirrorTerm(30);
  EXPECT_EQ(Open({}).term, MirrorTerm(31));
}

TEST_F(TermStory, WhatAnEarlierMirrorAppendsUntilTheTakeOverIsFound) {
  appends_until_taken_over_ = true;
  EXPECT_EQ(Open({.wants_term = true}).vdl, Lsn(1));
}

TEST_F(TermStory, WithAMemberThatIgnoresTermsItOpensAndMayChangeNothing) {
  older_ = 1;
  const RecoveredVolume opened = Open({.wants_term = true});
  EXPECT_EQ(opened.term, MirrorTerm(1));
  EXPECT_FALSE(opened.is_term_exclusive);
}

TEST_F(TermStory, TheCopyGoalIsKeptForNewMembers) {
  for (protocol::SegmentStatus& segment : segments_) segment.copy_goal = {Lsn(50), Lsn(50)};
  EXPECT_EQ(Open({.wants_term = true}).copy_goals.at(0), (volume::CopyGoal{Lsn(50), Lsn(50)}));
}

TEST_F(TermStory, WhatAnEarlierTermLeftOfAGroupIsNotTakenForTheGroup) {
  const auto is_complete = [this](uint32_t term_of_group_1) {
    Discovery discovery(testing::kVolume, testing::kNodes);
    for (quorum::Slot slot = 0; slot < 3; ++slot) {
      protocol::SegmentStatus first = segments_[slot];
      first.descriptor.geometry = first.descriptor.geometry.Grown(2);
      first.descriptor.confirmed_by = kEpoch;
      protocol::SegmentStatus second = first;
      second.segment.pg = PgId(1);
      first.membership = volume::TakenOver(first.membership, kEpoch, MirrorTerm(2));
      second.membership = volume::TakenOver(second.membership, kEpoch, MirrorTerm(term_of_group_1));
      discovery.Answered(testing::kNodes[slot], {.segments = {first, second}});
    }
    return discovery.IsComplete();
  };
  EXPECT_FALSE(is_complete(1));
  EXPECT_TRUE(is_complete(2));
}

}  // namespace
}  // namespace sextant::compute

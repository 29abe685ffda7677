// Stories of one segment and several mirrors of one writer. term_fence.h.
#include "common/volume/mirror_claim.h"
#include "gtest/gtest.h"
#include "storage-node/segment/segment_testing.h"
#include "storage-node/store/store_codec.h"
#include "tests/support/status_matchers.h"

namespace sextant::storage {
namespace {

class SegmentTerms : public ::testing::Test {
 protected:
  static constexpr VolumeEpoch kEpoch{2};
  static constexpr WriterId kMirrors = volume::MirrorOf(WriterId(20));

  SegmentTerms() { EXPECT_TRUE(Claim(0, 0, MembersOf(0)).ok()); }

  static volume::Membership MembersOf(uint32_t term) {
    return volume::TakenOver(testing::FreshState().membership, kEpoch, MirrorTerm(term));
  }
  static protocol::RaiseEpochRequest Request(uint32_t term, uint64_t claimant,
                                             const volume::Membership& members) {
    return {.segment = testing::kSegment,
            .epoch = kEpoch,
            .writer = kMirrors,
            .membership = members,
            .term = MirrorTerm(term),
            .claimant = WriterId(claimant)};
  }
  absl::StatusOr<protocol::SegmentStatus> Answer(const protocol::RaiseEpochRequest& request) {
    rig_.segment().RaiseEpoch(request, ReplyToken(1));
    rig_.Settle();
    return rig_.replies.back().reply;
  }
  absl::StatusOr<protocol::SegmentStatus> Claim(uint32_t term, uint64_t claimant,
                                                const volume::Membership& members) {
    return Answer(Request(term, claimant, members));
  }
  protocol::AppendAck Heartbeat(uint32_t term) {
    log::BatchBuilder builder(testing::kSegment.volume, testing::kSegment.pg);
    rig_.Send(builder.Seal({.epoch = kEpoch, .membership = MembersOf(term).epoch}));
    rig_.Settle();
    return rig_.acks.back().ack;
  }

  testing::Rig rig_;
};

TEST_F(SegmentTerms, ATermFencesEarlierMirrorsAlsoAfterARestart) {
  ASSERT_OK(Claim(2, 7, MembersOf(0)).status());
  rig_.Crash();
  EXPECT_TRUE(absl::IsFailedPrecondition(Claim(0, 0, MembersOf(0)).status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(Claim(1, 8, MembersOf(1)).status()));
  EXPECT_EQ(rig_.segment().Answer({}).term, MirrorTerm(2));
  EXPECT_EQ(rig_.segment().Status().membership, MembersOf(0));
  EXPECT_OK(Claim(3, 8, MembersOf(0)).status());
}

TEST_F(SegmentTerms, ATermIsGivenToOneClaimantUntilItsWinnerIsKnown) {
  ASSERT_OK(Claim(1, 7, MembersOf(0)).status());
  EXPECT_OK(Claim(1, 7, MembersOf(0)).status());
  EXPECT_TRUE(absl::IsFailedPrecondition(Claim(1, 8, MembersOf(0)).status()));
  EXPECT_OK(Claim(1, 8, MembersOf(1)).status());
}

TEST_F(SegmentTerms, AClaimThatIsOvertakenBeforeItIsDurableIsRefused) {
  rig_.segment().RaiseEpoch(Request(1, 7, MembersOf(0)), ReplyToken(2));
  ASSERT_OK(Claim(2, 8, MembersOf(0)).status());
  EXPECT_TRUE(absl::IsFailedPrecondition(rig_.replies[rig_.replies.size() - 2].reply.status()));
}

TEST_F(SegmentTerms, BatchesOfEarlierMirrorsAreRefusedOnceTheMembersAreTakenOver) {
  EXPECT_OK(Heartbeat(0).status);
  ASSERT_OK(Claim(1, 7, MembersOf(1)).status());
  const protocol::AppendAck refusal = Heartbeat(0);
  EXPECT_TRUE(absl::IsFailedPrecondition(refusal.status));
  EXPECT_EQ(refusal.term, MirrorTerm(1));
  EXPECT_OK(Heartbeat(1).status);
}

TEST_F(SegmentTerms, AnEarlierMirrorDropsNothing) {
  volume::Membership without = *volume::BeginChange(MembersOf(1), 0, {"az1-c", "az1"});
  without = *volume::FinishChange(without, 0);
  const protocol::DropSegmentRequest drop{testing::kSegment, kEpoch, kMirrors, without};
  ASSERT_OK(Claim(1, 7, MembersOf(1)).status());
  EXPECT_OK(rig_.segment().CheckDrop(drop, "az1-a"));
  ASSERT_OK(Claim(2, 8, MembersOf(1)).status());
  EXPECT_TRUE(absl::IsFailedPrecondition(rig_.segment().CheckDrop(drop, "az1-a")));
}

TEST_F(SegmentTerms, ANewEpochBeginsWithoutATerm) {
  ASSERT_OK(Claim(5, 7, MembersOf(0)).status());
  const auto promoted = Answer(testing::Raise(3, 30));
  ASSERT_OK(promoted.status());
  EXPECT_EQ(promoted->term, MirrorTerm());
  EXPECT_EQ(rig_.disk.state.pending_term, MirrorTerm());
}

TEST_F(SegmentTerms, TheStateHasItsEarlierFormatAgainOnceTheMembersAreTakenOver) {
  const auto format = [this] { return static_cast<uint32_t>(EncodeState(rig_.disk.state)[4]); };
  ASSERT_OK(Claim(1, 7, MembersOf(0)).status());
  EXPECT_NE(format(), kDirectoryFormat);
  EXPECT_EQ(*DecodeState(SegmentKey(testing::kSegment), EncodeState(rig_.disk.state)),
            rig_.disk.state);
  ASSERT_OK(Claim(1, 7, MembersOf(1)).status());
  EXPECT_EQ(format(), kDirectoryFormat);
  rig_.Crash();
  EXPECT_EQ(rig_.segment().Status().term, MirrorTerm(1));
}

}  // namespace
}  // namespace sextant::storage

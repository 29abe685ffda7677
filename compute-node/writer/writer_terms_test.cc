// Stories of a mirror's Writer that is asked to change members, and of members without a segment.
#include "common/volume/mirror_claim.h"
#include "compute-node/writer/writer_testing.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace sextant::compute {
namespace {

// A mirror with `term`, whose members have all answered.
class MirrorRig : public testing::WriterRig {
 public:
  explicit MirrorRig(uint32_t term, bool is_changing = false)
      : WriterRig({}, Opened(term, is_changing)), term_(term) {
    Tick(0);
    for (uint32_t pg = 0; pg < 2; ++pg) {
      for (int slot = 0; slot < 6; ++slot) Answer(pg, slot);
    }
  }

  void Answer(uint32_t pg, int slot) {
    protocol::SegmentStatus status = testing::Ready(testing::At(pg, slot), pg == 0 ? 40 : 30);
    status.writer = volume::MirrorOf(testing::kTestWriter);
    status.membership = writer.MembershipOf(PgId(pg));
    status.term = term_;
    writer.MemberUp(testing::At(pg, slot), status);
    Take();
  }
  absl::Status Replace(const std::string& from = "az3-b") {
    const protocol::NodeStatus spare{.node = "az3-c", .zone = "az3"};
    const absl::Status status = writer.ReplaceMember(PgId(0), from, spare, /*hold=*/false);
    Take();
    return status;
  }
  size_t changes() const { return writer.MembershipOf(PgId(0)).changes.size(); }

 private:
  static RecoveredVolume Opened(uint32_t term, bool is_changing) {
    RecoveredVolume opened = testing::OpenVolume();
    opened.writer = volume::MirrorOf(opened.writer);
    opened.term = MirrorTerm(term);
    opened.is_term_exclusive = term > 0;
    opened.copy_goals = {{Lsn(40), Lsn(40)}, {Lsn(40), Lsn(30)}};
    volume::Membership& first = opened.memberships[0];
    if (is_changing) first = *volume::BeginChange(first, 5, {"az3-c", "az3"});
    for (volume::Membership& group : opened.memberships) {
      group = volume::TakenOver(group, opened.epoch, opened.term);
    }
    return opened;
  }

  MirrorTerm term_;
};

TEST(MirrorTermsOfWriter, AMirrorWithoutATermChangesNothingAndAsksForOne) {
  MirrorRig rig(0);
  EXPECT_TRUE(absl::IsNotFound(rig.Replace("az9-z")));
  EXPECT_FALSE(rig.writer.must_reopen()) << "a wrong request interrupts no reads";
  EXPECT_TRUE(absl::IsUnavailable(rig.Replace()));
  EXPECT_TRUE(rig.writer.must_reopen());
  EXPECT_EQ(rig.changes(), 0U);
}

TEST(MirrorTermsOfWriter, ItStaysOpenWhereItCouldNotOpenAgain) {
  MirrorRig rig(0);
  for (int slot = 0; slot < 3; ++slot) rig.writer.MemberDown(testing::At(1, slot));
  EXPECT_THAT(std::string(rig.Replace().message()), ::testing::HasSubstr("members of pg 1"));
  EXPECT_FALSE(rig.writer.must_reopen());
}

TEST(MirrorTermsOfWriter, AChangeThatWasFoundIsNotFinishedWithoutATerm) {
  for (const uint32_t term : {0U, 1U}) {
    MirrorRig rig(term, /*is_changing=*/true);
    rig.Answer(0, 6);
    rig.Tick(5000);
    EXPECT_EQ(rig.changes(), term == 0 ? 1U : 0U);
    EXPECT_EQ(rig.writer.must_reopen(), term == 0);
  }
}

TEST(MirrorTermsOfWriter, ClaimsCarryTheTermAndTheCopyGoal) {
  MirrorRig rig(3);
  rig.raises.clear();
  ASSERT_OK(rig.Replace());
  ASSERT_FALSE(rig.raises.empty());
  const protocol::RaiseEpochRequest& claim = rig.raises[0].request;
  EXPECT_EQ(volume::FormatMembershipEpoch(claim.membership->epoch), "5.3.2");
  EXPECT_EQ(claim.term, MirrorTerm(3));
  EXPECT_EQ(claim.copy_goal.vdl, Lsn(40));
}

TEST(MirrorTermsOfWriter, ALaterTermFencesByAcknowledgementOrByProbe) {
  const SegmentId segment{testing::kTestVolume, PgId(0)};
  MirrorRig acked(0), probed(1);
  acked.writer.Acked(testing::At(0, 0),
                     {.segment = segment, .epoch = testing::kTestEpoch, .term = MirrorTerm(1)});
  probed.writer.EpochAnswered(
      testing::At(0, 0), {.segment = segment, .epoch = testing::kTestEpoch, .term = MirrorTerm(2)});
  for (const MirrorRig* rig : {&acked, &probed}) {
    EXPECT_TRUE(rig->writer.is_fenced());
    EXPECT_TRUE(rig->writer.must_reopen());
  }
}

TEST(MirrorTermsOfWriter, ATermEndsBeforeItsNumbersReachTheNextOne) {
  MembershipEpoch epoch = volume::TakenOver({}, VolumeEpoch(5), MirrorTerm(1)).epoch;
  while (volume::HasTurnsLeft(epoch.Next())) epoch = epoch.Next();
  EXPECT_EQ(volume::TermOf(epoch + 3), MirrorTerm(1)) << "one change begins, and two end";
}

TEST(LostMember, IsShownAsLostWhetherOrNotThisWriterHadSeenIt) {
  const MemberAddress member = testing::At(0, 2);
  for (const bool was_seen : {false, true}) {
    testing::WriterRig rig;
    const auto shown = [&] { return rig.writer.Progress().pgs[0].members[member.slot].state; };
    if (was_seen) rig.AllUp();
    rig.writer.MemberDown(member);
    rig.writer.SegmentMissing(member, /*is_well=*/false);
    EXPECT_EQ(shown(), MemberState::kLost);
    rig.writer.MemberUp(member, testing::Ready(member, 40));
    EXPECT_EQ(shown(), MemberState::kStreaming) << "its disk was only not mounted";
  }
}

}  // namespace
}  // namespace sextant::compute

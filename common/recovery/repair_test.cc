// Members that are lost: during a recovery, for a repair's plan, and for a read without a writer.
// Whole repairs are played by the simulator (--repair).
#include "common/base/status.h"
#include "common/recovery/provisional.h"
#include "common/recovery/recovery_testing.h"
#include "common/recovery/rejoin.h"
#include "common/recovery/repair_plan.h"
#include "common/recovery/stored_volume.h"
#include "common/volume/mirror_claim.h"
#include "gmock/gmock.h"

namespace sextant::compute::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Key;

volume::Membership Replacing(const volume::Membership& membership, int slot, const char* node) {
  return *volume::BeginChange(membership, static_cast<quorum::Slot>(slot),
                              {node, std::string(node, 3)});
}

// az1-a is being replaced. Its candidate and az2-a have lost their disks.
class LostDisksStory : public RecoveryStory {
 protected:
  LostDisksStory() {
    for (ScriptedMember& member : members_) member.membership = Replacing(SixMembers(), 0, "az1-c");
    members_.push_back({.has_segment = false});
    members_[2].has_segment = false;
    members_[4].scl = Lsn(15);  // so that the write-back has work
  }
  void RunForAWhile() {
    for (int i = 0; i < 20; ++i) {
      RunTo(Phase::kOpen);
      Tick(absl::Seconds(1));
    }
  }
};

class SecondDiskStory : public LostDisksStory,
                        public ::testing::WithParamInterface<Recovery::Phase> {};

TEST_P(SecondDiskStory, NeedsNoRestart) {
  Start();
  RunTo(GetParam());
  ASSERT_EQ(recovery_.phase(), GetParam());
  duties_.clear();
  members_[4].is_up = false;
  Tick(absl::Seconds(1));
  RunTo(Phase::kOpen);
  members_[4] = {.has_segment = false};
  RunForAWhile();
  ASSERT_EQ(recovery_.phase(), Phase::kOpen) << recovery_.Describe();
  EXPECT_EQ(recovery_.result().vdl, Lsn(20));
  EXPECT_TRUE(recovery_.result().memberships[0].changes.empty());
}

INSTANTIATE_TEST_SUITE_P(EveryPhase, SecondDiskStory,
                         ::testing::Values(Recovery::Phase::kFence, Recovery::Phase::kReadTail,
                                           Recovery::Phase::kWriteBack,
                                           Recovery::Phase::kTruncate));

TEST_F(LostDisksStory, ARecoveryThatCannotOpenCountsTheShortestSetAndNamesTheRepair) {
  members_[0].has_segment = members_[4].has_segment = false;
  members_[6] = members_[1];  // the candidate is the fourth that answers
  Start();
  RunForAWhile();
  EXPECT_THAT(recovery_.Describe(), HasSubstr("3 of 4 members of pg 0"));
  EXPECT_THAT(recovery_.Describe(), HasSubstr("sextant volume repair --lost az1-a,az2-a,az3-a`"));
}

TEST_F(RecoveryStory, AGroupThatHasLeftItsMembersIsLookedForAgain) {
  recovery_ = Recovery(kVolume, kMe, kNodes, {.follows_moves = true});
  Start();
  RunTo(Phase::kFence);
  for (ScriptedMember& member : members_) member.has_segment = false;
  for (int i = 0; i < 3; ++i) {
    RunTo(Phase::kOpen);
    Tick(absl::Seconds(1));
  }
  EXPECT_EQ(recovery_.phase(), Phase::kDiscover);
}

// Storage nodes with one protection group, whose logs are dense one-record transactions.
class ThreeCopiesTest : public ::testing::Test, public StorageReader {
 protected:
  static constexpr SegmentId kGroup{kVolume, PgId(0)};

  void AddEmpty(const std::string& node) { nodes_[node] = {node, node.substr(0, 3)}; }
  protocol::SegmentStatus& Add(const std::string& node, int slot, uint64_t scl = 20) {
    AddEmpty(node);
    return nodes_[node].segments.emplace_back(
        protocol::SegmentStatus{.segment = kGroup,
                                .descriptor = {.volume = kVolume},
                                .membership = membership_,
                                .slot = static_cast<quorum::Slot>(slot),
                                .epoch = VolumeEpoch(4),
                                .scl = Lsn(scl)});
  }
  void AddSurvivors() {
    for (const int slot : {0, 2, 3}) Add(kNodes[slot], slot);
  }
  std::optional<Swap> Plan() const {
    const GroupCopies group = SurveyVolume(nodes_)->groups[0];
    return PlanSwap(kGroup, group.membership, group.present, nodes_);
  }

  NodeAnswers GetStatuses() override { return nodes_; }
  absl::StatusOr<protocol::CopyPagesReply> CopyPages(const std::string&,
                                                     const protocol::CopyPagesRequest&) override {
    return absl::UnavailableError("these nodes list no pages");
  }
  absl::StatusOr<protocol::ReadLogReply> ReadLog(const std::string& node,
                                                 const protocol::ReadLogRequest& request) override {
    RETURN_IF_ERROR(CheckEpoch(node, request.epoch));
    protocol::ReadLogReply reply{.scl = nodes_[node].segments[0].scl};
    for (Lsn lsn = request.after.Next(); lsn <= std::min(request.through, reply.scl);
         lsn = lsn.Next()) {
      const Lsn prev(lsn.value() - 1);
      reply.records.push_back(
          {.header = {.lsn = lsn, .prev_volume_lsn = prev, .prev_pg_lsn = prev, .is_cpl = true}});
    }
    return reply;
  }
  absl::StatusOr<protocol::ReadPagesReply> ReadPages(
      const std::string& node, const protocol::ReadPagesRequest& request) override {
    if (nodes_[node].segments.empty()) return absl::NotFoundError("no such segment");
    RETURN_IF_ERROR(CheckEpoch(node, request.epoch));
    return protocol::ReadPagesReply{{{.bytes = node}}};
  }
  absl::Status CheckEpoch(const std::string& node, VolumeEpoch epoch) {
    if (std::exchange(is_claimed_at_next_read_, false)) {
      for (auto& [name, status] : nodes_) status.segments[0].epoch = epoch.Next();
    }
    return epoch < nodes_[node].segments[0].epoch ? absl::FailedPreconditionError("fenced")
                                                  : absl::OkStatus();
  }

  volume::Membership membership_ = SixMembers();
  NodeAnswers nodes_;
  bool is_claimed_at_next_read_ = false;
};

TEST_F(ThreeCopiesTest, AnEmptyNodeNeverGetsASlotThatItHad) {
  membership_ = Replacing(membership_, 4, "az3-a");  // in slots 4 and 6, both lost
  AddSurvivors();
  EXPECT_FALSE(Plan().has_value());
  AddEmpty("az3-a");
  const Swap swap = Plan().value_or(Swap());
  EXPECT_THAT(swap.newcomers, ElementsAre(Key(7)));
  EXPECT_EQ(swap.members.base, (quorum::SlotSet{0, 1, 2, 3, 5, 7}));
  EXPECT_TRUE(volume::ValidateMembership(swap.members).ok());
}

TEST_F(ThreeCopiesTest, ACandidateThatHasItsSegmentIsTheFourthCopy) {
  membership_ = Replacing(membership_, 4, "az3-c");
  AddSurvivors();
  Add("az3-c", 6);
  const Swap swap = Plan().value_or(Swap{.newcomers = {{0, {}}}});
  EXPECT_TRUE(swap.newcomers.empty());
  EXPECT_EQ(swap.members.base, (quorum::SlotSet{0, 1, 2, 3, 5, 6}));
}

TEST_F(ThreeCopiesTest, AnInterruptedCopyIsContinuedAndIsNoWitness) {
  AddSurvivors();
  AddEmpty("az1-b");
  AddEmpty("az3-c");
  EXPECT_EQ(Plan().value_or(Swap()).members.SlotOf("az3-c"), std::nullopt);
  membership_ = *volume::FinishChange(Replacing(membership_, 4, "az3-c"), 4);
  membership_.epoch = ProvisionalEpoch(VolumeEpoch(4));
  Add("az3-c", 6, /*scl=*/0);
  EXPECT_TRUE(Plan().value_or(Swap()).newcomers[6].has_segment);

  // With two lost nodes that lag, it would be a read quorum of its own membership.
  for (const int slot : {0, 2, 3}) nodes_.erase(kNodes[slot]);
  membership_ = SixMembers();
  for (const int slot : {1, 5}) Add(kNodes[slot], slot, /*scl=*/10);
  EXPECT_THAT(std::string(StoredVolume::Open(this).status().message()),
              HasSubstr("has 2 of the 3"));
}

TEST_F(ThreeCopiesTest, OneCopyNeedsAPlaceForEachOtherMember) {
  Add("az2-a", 2);
  for (const char* node : {"az1-a", "az1-b", "az2-c", "az3-a"}) AddEmpty(node);
  EXPECT_FALSE(Plan().has_value());
  AddEmpty("az3-b");
  const Swap swap = Plan().value_or(Swap());
  EXPECT_TRUE(volume::ValidateMembership(swap.members).ok());
  ASSERT_EQ(swap.newcomers.size(), 5);
  for (const auto& [slot, newcomer] : swap.newcomers) {
    EXPECT_NE(membership_.SlotOf(swap.members.members[slot].node), slot);
  }
}

TEST_F(ThreeCopiesTest, ALastResortTakesTheBestCopyAndSaysWhatMayBeMissing) {
  Add("az1-a", 0, 18);
  protocol::SegmentStatus& damaged = Add("az2-a", 2, 20);
  damaged.is_damaged = true;
  damaged.may_have_had = Lsn(30);
  damaged.known_vdl = damaged.pg_lsn_at_vdl = Lsn(29);
  const absl::StatusOr<StoredVolume> volume = StoredVolume::OpenLastResort(this);
  ASSERT_TRUE(volume.ok()) << volume.status();
  EXPECT_EQ(volume->vdl(), Lsn(20));
  const PossibleLoss loss = volume->loss().value_or(PossibleLoss());
  EXPECT_EQ(loss.durable, Lsn(29));
  EXPECT_THAT(loss.doubtful, ElementsAre("az2-a"));
  EXPECT_THAT(loss.absent, ElementsAre("az1-b", "az2-b", "az3-a", "az3-b"));

  Add("az3-a", 4, 30);
  EXPECT_FALSE(StoredVolume::OpenLastResort(this)->loss().has_value());
}

TEST_F(ThreeCopiesTest, TheOpenWriterReplacesOnlyWhatWasDeclared) {
  AddSurvivors();
  Add("az1-b", 1);
  AddEmpty("az3-c");
  const Survey survey = *SurveyVolume(nodes_);
  EXPECT_THAT(NodesToDeclare(survey, {"az3-a", "az3-b", "az2-c"}), ElementsAre("az3-a", "az3-b"));
  EXPECT_THAT(NextReplacements(survey, nodes_, {"az3-b"}, 1),
              ElementsAre(Replacement{PgId(0), "az3-b", "az3-c"}));
}

TEST_F(ThreeCopiesTest, TheGroupsOfARepairSpreadOverTheZone) {
  AddSurvivors();
  for (const char* node : {"az3-c", "az3-d", "az3-e"}) AddEmpty(node);
  Survey survey = *SurveyVolume(nodes_);
  const GroupCopies first = survey.groups[0];
  survey.groups.clear();
  std::vector<std::string> newcomers;
  for (uint32_t pg = 0; pg < 3; ++pg) {
    GroupCopies& group = survey.groups.emplace_back(first);
    group.id.pg = PgId(pg);
    const Swap swap = PlanSwap(group.id, group.membership, group.present, nodes_).value_or(Swap());
    for (const auto& [slot, newcomer] : swap.newcomers)
      newcomers.push_back(swap.members.members[slot].node);
    group.present.Insert(1);
  }
  EXPECT_THAT(newcomers, ElementsAre("az3-c", "az3-d", "az3-e"));
  std::vector<std::string> successors;
  for (const Replacement& step : NextReplacements(survey, nodes_, {"az3-b"}, 3))
    successors.push_back(step.to);
  EXPECT_EQ(successors, newcomers);
}

TEST_F(ThreeCopiesTest, ARejoinCountsTheMembersOfEveryGroup) {
  const auto must_empty = [this] {
    std::vector<protocol::NodeStatus> all;
    for (auto [name, node] : nodes_) {
      for (protocol::SegmentStatus& segment : node.segments) {
        segment.writer = volume::MirrorOf(kMe);
        segment.descriptor.geometry.pg_count = 2;
      }
      all.push_back(std::move(node));
    }
    return PlanRejoin(all, 0, {.descriptor = {.volume = kVolume}, .epoch = VolumeEpoch(4)})
        .must_empty;
  };
  for (int slot = 0; slot < 6; ++slot) Add(kNodes[slot], slot);
  for (volume::Member& member : membership_.members) member.node += "2";
  for (const int slot : {0, 1, 2}) Add(membership_.members[slot].node, slot).segment.pg = PgId(1);
  EXPECT_TRUE(must_empty());
  Add("az2-b2", 3).segment.pg = PgId(1);
  EXPECT_FALSE(must_empty());
  nodes_["az1-a2"].segments[0].membership =
      *volume::FinishChange(Replacing(membership_, 3, "az2-c"), 3);
  EXPECT_TRUE(must_empty()) << "the fourth was replaced";
}

TEST_F(ThreeCopiesTest, AReadFollowsAGroupThatMoves) {
  AddSurvivors();
  absl::StatusOr<StoredVolume> volume = StoredVolume::Open(this);
  ASSERT_TRUE(volume.ok()) << volume.status();
  nodes_.clear();
  for (volume::Member& member : membership_.members) member.node += "2";
  Add("az1-a2", 0);
  EXPECT_EQ(volume->ReadPages(PageNo(0), 1).value_or(std::vector<page::PageImage>(1))[0].bytes,
            "az1-a2");
  nodes_.clear();
  EXPECT_TRUE(absl::IsUnavailable(volume->ReadPages(PageNo(0), 1).status()));
}

TEST_F(ThreeCopiesTest, AReadGoesOnWhenAStartingWriterRaisesTheEpoch) {
  AddSurvivors();
  is_claimed_at_next_read_ = true;
  absl::StatusOr<StoredVolume> volume = StoredVolume::Open(this);
  ASSERT_TRUE(volume.ok()) << volume.status();
  EXPECT_EQ(volume->vdl(), Lsn(20));
  is_claimed_at_next_read_ = true;
  EXPECT_TRUE(volume->ReadPages(PageNo(0), 1).ok());
  EXPECT_EQ(nodes_["az1-a"].segments[0].epoch, VolumeEpoch(6));
  EXPECT_TRUE(volume->Confirm().ok());
}

TEST_F(ThreeCopiesTest, AReadFindsACommitThatOneCopyHolds) {
  Add("az1-a", 0, 18);
  Add("az2-a", 2, 20);
  Add("az2-b", 3, 17).known_vdl = Lsn(15);
  absl::StatusOr<StoredVolume> volume = StoredVolume::Open(this);
  ASSERT_TRUE(volume.ok()) << volume.status();
  EXPECT_EQ(volume->vdl(), Lsn(20));
  EXPECT_EQ(volume->ReadPages(PageNo(0), 1)->front().bytes, "az2-a");
  EXPECT_TRUE(volume->Confirm().ok());
  nodes_["az1-a"].segments[0].truncations = {{VolumeEpoch(5), Lsn(18), Lsn(1018)}};
  EXPECT_TRUE(absl::IsAborted(volume->Confirm()));
}

TEST_F(ThreeCopiesTest, AReadLeavesOutWhatATruncationAnnulledAndTrustsNoDamagedCopy) {
  Add("az1-a", 0, 12).truncations = {{VolumeEpoch(4), Lsn(15), Lsn(1015)}};
  Add("az2-a", 2, 20);  // it has missed the truncation
  protocol::SegmentStatus& third = Add("az2-b", 3, 10);
  EXPECT_EQ(StoredVolume::Open(this)->vdl(), Lsn(15));
  third.is_damaged = true;
  EXPECT_TRUE(absl::IsUnavailable(StoredVolume::Open(this).status()));
}

}  // namespace
}  // namespace sextant::compute::testing

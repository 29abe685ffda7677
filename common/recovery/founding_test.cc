// Founding: which answers lead to waiting, creating, recovering and refusing.
#include "common/recovery/founding.h"

#include "common/recovery/opening.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

using Kind = FoundingVerdict::Kind;
using ::testing::HasSubstr;

const std::vector<volume::Member> kNodes = {{"az2-b", "az2"}, {"az1-a", "az1"}, {"az3-a", "az3"},
                                            {"az1-b", "az1"}, {"az2-a", "az2"}, {"az3-b", "az3"}};

volume::Descriptor Fresh(uint64_t volume = 77, uint32_t pgs = 2) {
  volume::Descriptor descriptor;
  descriptor.volume = VolumeId(volume);
  descriptor.geometry.pg_count = pgs;
  return descriptor;
}

class FoundingTest : public ::testing::Test {
 protected:
  void AnswerEmpty(const std::string& node) { answers_[node] = {node, node.substr(0, 3), {}}; }
  void AnswerAllEmpty() {
    for (const auto& member : membership_.members) AnswerEmpty(member.node);
  }
  void Hold(const std::string& node, uint32_t pg, uint64_t epoch, uint64_t volume = 77) {
    protocol::SegmentStatus status;
    status.segment = {VolumeId(volume), PgId(pg)};
    status.descriptor = Fresh(volume);
    status.membership = membership_;
    status.epoch = VolumeEpoch(epoch);
    if (!answers_.contains(node)) AnswerEmpty(node);
    answers_[node].segments.push_back(status);
  }

  volume::Membership membership_ = *MembershipOf(kNodes);
  NodeAnswers answers_;
};

TEST(MembershipOf, OrdersByZoneAndName) {
  const auto membership = MembershipOf(kNodes);
  ASSERT_TRUE(membership.ok());
  std::vector<std::string> names;
  for (const auto& member : membership->members) names.push_back(member.node);
  EXPECT_THAT(names, ::testing::ElementsAre("az1-a", "az1-b", "az2-a", "az2-b", "az3-a", "az3-b"));
}

TEST(MembershipOf, RefusesWhatIsNotTwoInEachOfThreeZones) {
  auto five = kNodes;
  five.pop_back();
  EXPECT_EQ(MembershipOf(five).status().code(), absl::StatusCode::kInvalidArgument);
  auto twice = kNodes;
  twice[0] = twice[1];
  EXPECT_EQ(MembershipOf(twice).status().code(), absl::StatusCode::kInvalidArgument);
  auto crowded = kNodes;
  crowded[0].zone = "az1";
  EXPECT_EQ(MembershipOf(crowded).status().code(), absl::StatusCode::kInvalidArgument);
}

TEST_F(FoundingTest, WaitsForAllSixBeforeItCreates) {
  AnswerAllEmpty();
  answers_.erase("az3-b");
  const auto verdict = DecideFounding(membership_, answers_, Fresh());
  EXPECT_EQ(verdict.kind, Kind::kWait);
  EXPECT_THAT(verdict.why, HasSubstr("needs all six nodes; waiting for az3-b"));
}

TEST_F(FoundingTest, APinnedVolumeIsWaitedForAndFoundOnAnyNode) {
  const PinnedVolume pinned{.id = VolumeId(77), .nodes = {"az1-a", "az1-c"}};
  const auto decide = [&] { return DecidePinned(pinned, answers_, std::nullopt); };
  AnswerEmpty("az1-a");
  EXPECT_THAT(decide().why, HasSubstr("do not hold volume 000000000000004d: "));
  Hold("az1-a", 0, 5, /*volume=*/78);
  EXPECT_THAT(decide().why, HasSubstr("but volume 000000000000004e"));
  Hold("az1-c", 0, 0);
  EXPECT_EQ(decide().kind, Kind::kRecover);
  EXPECT_EQ(decide().volume, VolumeId(77));
}

TEST_F(FoundingTest, APinnedVolumeIsCreatedOnlyWhenNoNodeCanHoldOne) {
  PinnedVolume pinned{.id = VolumeId(77), .nodes = {"az1-c"}, .founders = membership_};
  AnswerAllEmpty();
  EXPECT_THAT(DecidePinned(pinned, answers_, Fresh()).why, HasSubstr("waiting for az1-c"));
  Hold("az1-c", 0, 5, /*volume=*/78);
  EXPECT_EQ(DecidePinned(pinned, answers_, Fresh()).kind, Kind::kWait);
  AnswerEmpty("az1-c");
  EXPECT_EQ(DecidePinned(pinned, answers_, Fresh()).requests.size(), 12u);
  EXPECT_EQ(DecidePinned(pinned, answers_, Fresh(78)).kind, Kind::kRefuse);
  pinned.founders = {};
  EXPECT_EQ(DecidePinned(pinned, answers_, Fresh()).kind, Kind::kRefuse);
}

TEST_F(FoundingTest, APinnedOpeningAsksNewNodesAndIgnoresOneAtAnothersAddress) {
  Hold("az1-a", 0, 5);
  Opening opening({.pinned = VolumeId(77)});
  opening.Start(Instant());
  opening.SetNodes({"az1-a", "az1-b"});
  opening.Tick(Instant() + absl::Seconds(1));
  EXPECT_EQ(opening.TakeDuties().size(), 2u);
  opening.NodeAnswered("az1-b", answers_["az1-a"], Instant());
  EXPECT_THAT(opening.Describe(), HasSubstr("(az1-b: the node at its address is az1-a)"));
  opening.NodeAnswered("az1-a", answers_["az1-a"], Instant());
  EXPECT_EQ(opening.phase(), Opening::Phase::kRecovering);
}

TEST_F(FoundingTest, AnOpeningAsksHoldersThenMembersAndAfterASecondAll) {
  Opening opening({.spares = {"az1-a", "az1-b", "az1-c", "az1-d"},
                   .pinned = VolumeId(77),
                   .holders = {"az1-a", "az1-c"}});
  const auto asked = [&opening] {
    std::set<std::string> nodes;
    for (const Opening::Duty& duty : opening.TakeDuties())
      nodes.insert(std::get<Opening::AskNode>(duty).node);
    return nodes;
  };
  opening.Start(Instant());
  EXPECT_THAT(asked(), ::testing::ElementsAre("az1-a", "az1-c"));
  Hold("az1-a", 0, 5);
  opening.NodeAnswered("az1-a", answers_["az1-a"], Instant());
  EXPECT_THAT(asked(), ::testing::ElementsAre("az1-a", "az1-b", "az1-c"));
  opening.Tick(Instant() + absl::Seconds(1));
  EXPECT_TRUE(asked().contains("az1-d"));
}

TEST_F(FoundingTest, AnOpeningThatWaitsSaysWhyANodeDoesNotAnswer) {
  AnswerAllEmpty();
  Opening opening({.membership = membership_});
  opening.Start(Instant());
  opening.NodeAnswered("az2-a", absl::UnavailableError("the handshake failed"), Instant());
  EXPECT_THAT(opening.Describe(), HasSubstr("(az2-a: the handshake failed)"));
  opening.NodeAnswered("az2-a", answers_["az2-a"], Instant());
  EXPECT_EQ(opening.Describe(),
            "no volume found so far; waiting for az1-a, az1-b, az2-b, az3-a, az3-b");
}

TEST_F(FoundingTest, CreatesEverySegmentWhenAllAreEmpty) {
  AnswerAllEmpty();
  answers_["az1-a"].directory = DirectoryId(8);
  const auto verdict = DecideFounding(membership_, answers_, Fresh());
  ASSERT_EQ(verdict.kind, Kind::kCreate);
  EXPECT_EQ(verdict.requests[0].request.directory, DirectoryId(8));
  EXPECT_EQ(verdict.volume, VolumeId(77));
  ASSERT_EQ(verdict.requests.size(), 12u);
  EXPECT_EQ(verdict.requests[7].node, "az1-b");
  EXPECT_EQ(verdict.requests[7].request.slot, 1);
  EXPECT_EQ(verdict.requests[7].request.pg, PgId(1));
}

TEST_F(FoundingTest, RefusesToCreateUnasked) {
  AnswerAllEmpty();
  const auto verdict = DecideFounding(membership_, answers_, std::nullopt);
  ASSERT_EQ(verdict.kind, Kind::kRefuse);
  EXPECT_EQ(verdict.error.code(), absl::StatusCode::kFailedPrecondition);
}

// Its writer may be started with what it was once made with.
TEST_F(FoundingTest, OnlyANewVolumeMayNotHaveTooManyGroups) {
  AnswerAllEmpty();
  const auto verdict = DecideFounding(membership_, answers_, Fresh(77, 100'000'000));
  EXPECT_EQ(verdict.kind, Kind::kRefuse);
  EXPECT_THAT(verdict.error.ToString(), HasSubstr("from 1 to 4096"));
  Hold("az1-a", 0, /*epoch=*/3);
  EXPECT_EQ(DecideFounding(membership_, answers_, Fresh(78, 1000)).kind, Kind::kRecover);
}

TEST_F(FoundingTest, ContinuesAnInterruptedFoundingWithTheSameVolume) {
  AnswerAllEmpty();
  Hold("az1-a", 0, 0);
  Hold("az2-a", 0, 0);
  const auto verdict = DecideFounding(membership_, answers_, Fresh(/*volume=*/99));
  ASSERT_EQ(verdict.kind, Kind::kCreate);
  EXPECT_EQ(verdict.volume, VolumeId(77));
  EXPECT_EQ(verdict.requests.size(), 10u);
  for (const auto& request : verdict.requests) {
    EXPECT_EQ(request.request.descriptor.volume, VolumeId(77));
  }
}

TEST_F(FoundingTest, AnInterruptedFoundingNeedsAllSixToo) {
  Hold("az1-a", 0, 0);
  EXPECT_EQ(DecideFounding(membership_, answers_, Fresh()).kind, Kind::kWait);
}

TEST_F(FoundingTest, RecoversWhatWasOpenedOnceEvenWithNodesAwayOrWiped) {
  Hold("az1-a", 0, 3);
  AnswerEmpty("az1-b");
  const auto verdict = DecideFounding(membership_, answers_, Fresh(99));
  EXPECT_EQ(verdict.kind, Kind::kRecover);
  EXPECT_EQ(verdict.volume, VolumeId(77));
}

TEST_F(FoundingTest, RefusesNodesOfDifferentVolumes) {
  Hold("az1-a", 0, 3);
  Hold("az1-b", 0, 3, /*volume=*/1234);
  const auto verdict = DecideFounding(membership_, answers_, Fresh());
  ASSERT_EQ(verdict.kind, Kind::kRefuse);
  EXPECT_THAT(std::string(verdict.error.message()), HasSubstr(FormatVolumeId(VolumeId(1234))));
}

TEST_F(FoundingTest, RefusesANodeInAnotherZone) {
  AnswerAllEmpty();
  answers_["az1-a"].zone = "az9";
  EXPECT_EQ(DecideFounding(membership_, answers_, Fresh()).kind, Kind::kRefuse);
}

}  // namespace
}  // namespace sextant::compute

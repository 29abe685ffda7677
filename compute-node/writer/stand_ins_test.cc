// StandIns: who is replaced by whom, when, and what is left alone.
#include "compute-node/writer/stand_ins.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Step = StandIns::Step;

constexpr PgId kGroup{0};

class StandInsTest : public ::testing::Test {
 protected:
  StandInsTest() {
    volume::Membership group;
    for (const char* zone : {"az1", "az2", "az3"}) {
      for (const char* end : {"-a", "-b", "-c"}) {
        const volume::Member member{std::string(zone) + end, zone};
        nodes_.push_back({member, /*is_up=*/true});
        if (end[1] != 'c') group.members.push_back(member);
      }
    }
    groups_ = {group};
  }
  void Set(const std::string& node, bool is_up) {
    for (StandIns::Node& known : nodes_) {
      if (known.member.node == node) known.is_up = is_up;
    }
  }
  std::vector<Step> LookAt(int64_t second) {
    return stand_ins_.Look(Instant() + absl::Seconds(second), nodes_, groups_, Well());
  }
  std::vector<quorum::SlotSet> Well() const {
    std::vector<quorum::SlotSet> well;
    for (const volume::Membership& group : groups_) {
      quorum::SlotSet& slots = well.emplace_back();
      for (const quorum::Slot slot : group.ActiveSlots()) {
        const std::string& name = group.members[slot].node;
        for (const StandIns::Node& node : nodes_) {
          if (node.member.node == name && node.is_up && name != without_segment_)
            slots.Insert(slot);
        }
      }
    }
    return well;
  }
  void Begin(quorum::Slot from, const std::string& to) {
    const auto next = BeginChange(groups_[0], from, {to, groups_[0].members[from].zone});
    ASSERT_TRUE(next.ok()) << next.status();
    groups_[0] = *next;
  }

  std::vector<StandIns::Node> nodes_;
  std::vector<volume::Membership> groups_;
  std::string without_segment_;  // this node has lost it
  StandIns stand_ins_{absl::Seconds(60), absl::Seconds(60)};
};

TEST_F(StandInsTest, ASpareOfTheZoneTakesOverAfterAWhile) {
  Set("az2-a", false);
  EXPECT_THAT(LookAt(0), IsEmpty());
  EXPECT_THAT(LookAt(59), IsEmpty());
  EXPECT_THAT(LookAt(60), ElementsAre(Step{kGroup, "az2-a", "az2-c"}));
  Begin(2, "az2-c");
  EXPECT_THAT(LookAt(61), IsEmpty()) << "it is under way";
}

TEST_F(StandInsTest, WhoReturnsFirstStays) {
  Set("az2-a", false);
  LookAt(0);
  LookAt(60);
  Begin(2, "az2-c");
  Set("az2-a", true);
  EXPECT_THAT(LookAt(70), ElementsAre(Step{kGroup, "az2-a", ""}));
  EXPECT_THAT(LookAt(71), IsEmpty()) << "once";
}

TEST_F(StandInsTest, AChangeThatAPersonBeganIsNotUndone) {
  Begin(2, "az2-c");
  EXPECT_THAT(LookAt(0), IsEmpty());
  EXPECT_THAT(LookAt(100), IsEmpty());
}

TEST_F(StandInsTest, AZoneThatIsGoneIsWaitedFor) {
  for (const char* node : {"az2-a", "az2-b", "az2-c"}) Set(node, false);
  LookAt(0);
  EXPECT_THAT(LookAt(100), IsEmpty());
  Set("az2-c", true);
  EXPECT_THAT(LookAt(101), ElementsAre(Step{kGroup, "az2-a", "az2-c"})) << "one at a time";
}

TEST_F(StandInsTest, NothingIsChangedWithoutAWriteQuorum) {
  for (const char* node : {"az1-a", "az2-a", "az3-a"}) Set(node, false);
  LookAt(0);
  EXPECT_THAT(LookAt(100), IsEmpty());
}

TEST_F(StandInsTest, WhoLostItsSegmentIsNoPartOfTheQuorum) {
  for (const char* node : {"az1-a", "az2-a"}) Set(node, false);
  without_segment_ = "az3-a";
  LookAt(0);
  EXPECT_THAT(LookAt(100), IsEmpty());
}

TEST_F(StandInsTest, TwoGroupsAtATime) {
  groups_.resize(3, groups_[0]);
  Set("az1-b", false);
  LookAt(0);
  EXPECT_THAT(LookAt(60),
              ElementsAre(Step{PgId(0), "az1-b", "az1-c"}, Step{PgId(1), "az1-b", "az1-c"}));
}

TEST_F(StandInsTest, ZeroReplacesNobody) {
  StandIns never(absl::ZeroDuration());
  Set("az1-b", false);
  never.Look(Instant(), nodes_, groups_, Well());
  EXPECT_THAT(never.Look(Instant() + absl::Hours(100), nodes_, groups_, Well()), IsEmpty());
}

TEST_F(StandInsTest, ANodeThatComesBackEmptyReplacesItselfAndItsAbsenceCounts) {
  Set("az1-a", false);
  EXPECT_THAT(LookAt(0), IsEmpty());
  Set("az1-a", true);
  without_segment_ = "az1-a";
  nodes_[0].lost = {kGroup};
  EXPECT_THAT(LookAt(59), IsEmpty());
  EXPECT_THAT(LookAt(60), ElementsAre(Step{kGroup, "az1-a", "az1-a"}));
  Begin(0, "az1-a");
  EXPECT_THAT(LookAt(61), IsEmpty());
}

TEST_F(StandInsTest, ASpareGoesOnWhenTheNodeComesBackEmpty) {
  Set("az1-a", false);
  LookAt(0);
  EXPECT_THAT(LookAt(60), ElementsAre(Step{kGroup, "az1-a", "az1-c"}));
  Begin(0, "az1-c");
  Set("az1-a", true);
  nodes_[0].lost = {kGroup};
  EXPECT_THAT(LookAt(61), IsEmpty());
}

TEST_F(StandInsTest, BesideAControllerNodesOnlyReplaceThemselves) {
  StandIns in_fleet(absl::Seconds(60), absl::Seconds(60), /*picks_spares=*/false);
  const auto look = [&](int64_t second) {
    return in_fleet.Look(Instant() + absl::Seconds(second), nodes_, groups_, Well());
  };
  const volume::Membership at_rest = groups_[0];
  Begin(4, "az3-c");
  groups_ = {groups_[0], groups_[0], at_rest};  // two moves of the controller
  Set("az1-a", false);
  look(0);
  EXPECT_THAT(look(60), IsEmpty());
  Set("az1-a", true);
  nodes_[0].lost = {PgId(2)};
  EXPECT_THAT(look(61), ElementsAre(Step{PgId(2), "az1-a", "az1-a"}));
}

}  // namespace
}  // namespace sextant::compute

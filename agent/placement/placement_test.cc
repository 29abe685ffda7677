// Placement on modelled fleets: spreading, drains, repairs, outages and the limits of moves.
#include "agent/placement/placement.h"

#include <algorithm>
#include <map>
#include <set>

#include "agent/placement/layout.h"
#include "agent/placement/model.h"
#include "agent/placement/pace.h"
#include "agent/placement/simulation.h"
#include "common/base/prng.h"
#include "common/base/text.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::placement {
namespace {

constexpr uint64_t kGiB = 1 << 30;

// Machine n has the nodes 2n and 2n + 1, and the zones take turns.
struct TestFleet : Model {
  explicit TestFleet(int machines, Policy policy = {}) : Model(policy, 64 << 20) {
    AddMachines(machines);
  }

  void AddMachines(int count, uint64_t capacity = 100 * kGiB) {
    for (int i = 0; i < count; ++i) {
      const size_t machine = fleet().nodes.size() / 2;
      for (int j = 0; j < 2; ++j) AddNode(machine % 3, Text("m", machine), capacity);
    }
  }
  // A volume that is written slowly enough for the controller to see each group empty.
  void Write(int groups, uint64_t bytes = kGiB) {
    ASSERT_TRUE(AddVolume());
    for (int i = 0; i < groups; ++i) {
      if (i > 0) AddGroup(fleet().volumes.size() - 1);
      Settle();
      fleet().volumes.back().groups.back().bytes = bytes;
    }
    Settle();
  }
  void RunFor(absl::Duration time) {
    for (const Instant end = now() + time; now() < end; Advance(end)) Decide();
  }

  Node& node(uint32_t id) { return fleet().nodes[id]; }
  uint64_t Moved(Cause cause) const { return moved()[static_cast<size_t>(cause)]; }
  double Spread() const {
    double least = 1, most = 0;
    for (const Node& each : fleet().nodes) {
      if (!each.takes_segments()) continue;
      least = std::min(least, 1.0 * each.stored / each.capacity);
      most = std::max(most, 1.0 * each.stored / each.capacity);
    }
    return most - least;
  }
  std::set<Copyset> Copysets() const {
    std::set<Copyset> all;
    for (const Volume& volume : fleet().volumes) {
      for (const Group& group : volume.groups) all.insert(group.members->nodes);
    }
    return all;
  }
  bool SharesMachines() const {
    return std::ranges::any_of(Copysets(), [this](const Copyset& each) {
      return std::ranges::any_of(each.nodes(), [&](NodeId id) {
        return fleet().node(id).machine == fleet().node(each.PartnerOf(id)).machine;
      });
    });
  }
};

TEST(PlacementTest, AVolumeOutgrowsADiskAndHardlyAnyDataMoves) {
  TestFleet test(6);
  test.Write(150);
  EXPECT_LE(test.Spread(), 0.1);
  EXPECT_FALSE(test.SharesMachines());
  EXPECT_LE(test.Copysets().size(), 16u);
  EXPECT_LT(test.Moved(Cause::kBalance), 6 * 150 * kGiB / 20);
}

TEST(PlacementTest, GroupsThatFilledBeforeTheyWereSeenSpreadToo) {
  TestFleet test(6);
  test.Write(1);
  for (int i = 0; i < 79; ++i) test.AddGroup(0);
  for (Group& group : test.fleet().volumes[0].groups) group.bytes = kGiB;
  test.Settle();
  EXPECT_LE(test.Spread(), 0.08);
}

TEST(PlacementTest, DatabasesShareTheFleetInFewCopysets) {
  TestFleet test(15);
  for (int i = 0; i < 200; ++i) test.Write(1);
  EXPECT_LE(test.Spread(), 0.08);
  EXPECT_LE(test.Copysets().size(), 40u);
  EXPECT_FALSE(test.SharesMachines());
}

TEST(PlacementTest, ANewMachineTakesItsShareByTheSizeOfItsDisk) {
  TestFleet test(6);
  test.Write(120);
  test.AddMachines(1, 50 * kGiB);
  test.Settle();
  EXPECT_NEAR(1.0 * test.node(12).stored / kGiB, 24, 3);
  EXPECT_NEAR(1.0 * test.node(13).stored / kGiB, 24, 3);
  EXPECT_FALSE(test.SharesMachines());
}

TEST(PlacementTest, TwoMachinesOfAZoneHoldOneCopyEachUnlessOneIsMuchLarger) {
  for (const auto& [disk, share] : {std::pair(50, 50), {34, 50}, {33, 25}, {10, 9}}) {
    SCOPED_TRACE(disk);
    TestFleet test(3);
    test.Write(100, kGiB / 8);
    test.AddMachines(3, disk * kGiB);
    test.Settle();
    const auto percent = [&] {
      const double small = test.node(6).stored + test.node(7).stored;
      return 100 * small / (small + test.node(0).stored + test.node(1).stored);
    };
    EXPECT_NEAR(percent(), share, 3);
    EXPECT_EQ(test.SharesMachines(), share < 50);
    test.Write(60, kGiB / 8);
    EXPECT_NEAR(percent(), share, 4);
  }
}

TEST(PlacementTest, WithoutBalancingOnlyFullNodesGiveGroupsAway) {
  TestFleet test(6, {.balances = false});
  test.Write(80);
  EXPECT_EQ(test.Copysets().size(), 1u);
  for (Group& group : test.fleet().volumes[0].groups) group.bytes += kGiB / 8;
  test.Settle();
  for (const Node& node : test.fleet().nodes) EXPECT_LE(node.stored, 85 * kGiB) << node.name;
}

TEST(PlacementTest, ADrainEndsWithItsLastMove) {
  TestFleet test(6);
  test.Write(40);
  test.node(0).is_draining = test.node(1).is_draining = true;
  while (!test.Decide().empty()) {
    EXPECT_EQ(test.fleet().IsDrained(NodeId(0)), test.node(0).stored == 0);
    ASSERT_TRUE(test.Advance(Instant::Max()));
  }
  EXPECT_TRUE(test.fleet().IsDrained(NodeId(0)) && test.fleet().IsDrained(NodeId(1)));

  std::optional<Members>& members = test.fleet().volumes[0].groups[0].members;
  members->is_in_effect = false;
  EXPECT_FALSE(test.fleet().IsDrained(NodeId(0)));
  members->is_in_effect = true;
  members->changes.push_back({NodeId(6), NodeId(0)});
  EXPECT_FALSE(test.fleet().IsDrained(NodeId(0)));
  members.reset();
  EXPECT_FALSE(test.fleet().IsDrained(NodeId(0)));
}

TEST(PlacementTest, ADrainWithoutSpaceIsForeseen) {
  TestFleet test(6);
  test.Write(100);
  EXPECT_EQ(BytesWithoutSpace(test.fleet(), {}, {NodeId(0)}), 0);
  EXPECT_GE(BytesWithoutSpace(test.fleet(), {}, {NodeId(0), NodeId(1)}), 30 * kGiB);
}

TEST(PlacementTest, AnUndoneDrainKeepsWhatHasNotMoved) {
  TestFleet test(6, {.balances = false});
  test.Write(20);
  const NodeId drained = test.Copysets().begin()->nodes()[0];
  test.fleet().node(drained).is_draining = true;
  test.RunFor(absl::Seconds(40));
  const uint64_t left = (test.Decide(), test.fleet().node(drained).stored);
  ASSERT_THAT(left, ::testing::AllOf(::testing::Gt(0u), ::testing::Lt(20 * kGiB)));
  test.fleet().node(drained).is_draining = false;
  EXPECT_FALSE(test.Decide().undo.empty());
  test.Settle();
  EXPECT_EQ(test.fleet().node(drained).stored, left);
}

TEST(PlacementTest, ManyNodesReplaceADeadOneWhenItsTimeIsUp) {
  TestFleet test(12, {.balances = false});
  test.Write(1000, kGiB / 16);
  ASSERT_EQ(test.Copysets().size(), 1u);
  const NodeId dead = test.Copysets().begin()->nodes()[0];
  test.fleet().node(dead).is_up = false;
  test.RunFor(absl::Minutes(10));
  EXPECT_EQ(test.Moved(Cause::kRepair), 0u);
  std::map<NodeId, int> copies;
  for (const Move& move : test.Decide().begin) ++copies[move.to];
  EXPECT_GE(copies.size(), 4u);
  EXPECT_THAT(copies, ::testing::Each(::testing::Pair(::testing::_, 2)));
  test.Settle();
  EXPECT_TRUE(test.fleet().IsDrained(dead));
  EXPECT_EQ(test.Moved(Cause::kRepair), 1000 * kGiB / 16);
  EXPECT_FALSE(test.SharesMachines());
}

TEST(PlacementTest, GroupsWithTheFewestCopiesComeFirst) {
  TestFleet test(9);
  test.Write(100);
  const Copyset::Nodes nodes = test.Copysets().begin()->nodes();
  test.fleet().node(nodes[0]).is_up = test.fleet().node(nodes[2]).is_up = false;
  test.RunFor(absl::Minutes(10));
  const Moves moves = test.Decide();
  const auto copies = [&](const Move& move) {
    return test.fleet().volumes[0].groups[move.segment.pg.value()].members->copies();
  };
  ASSERT_EQ(copies(moves.begin.front()), 4);
  for (const Move& waiting : moves.waiting) {
    if (waiting.obstacle != Obstacle::kThrottle) continue;
    for (const Move& begun : moves.begin) {
      EXPECT_TRUE(begun.to != waiting.to || copies(begun) <= copies(waiting));
    }
  }
}

TEST(PlacementTest, AZonesOutageStartsNoCopy) {
  TestFleet test(9);
  test.Write(60);
  const MovedBytes before = test.moved();
  for (const uint32_t id : {0, 1, 6, 7}) test.node(id).is_up = false;
  test.RunFor(absl::Hours(5));
  test.node(0).is_up = test.node(1).is_up = true;
  test.RunFor(absl::Minutes(9));
  EXPECT_EQ(test.moved(), before);
  test.Settle();
  EXPECT_TRUE(test.fleet().IsDrained(NodeId(6)));
}

TEST(PlacementTest, AMoveThatWouldHoldUpCommitsIsUndone) {
  TestFleet test(6);
  test.Write(40, 2 * kGiB);
  test.node(0).is_draining = true;
  const size_t begun = test.Decide().begin.size();
  ASSERT_GT(begun, 0u);
  for (const NodeId id : test.fleet().NodesIn(1)) test.fleet().node(id).is_up = false;
  const Moves moves = test.Decide();
  EXPECT_EQ(moves.undo.size(), begun);
  EXPECT_TRUE(test.Decide().begin.empty());
}

TEST(PlacementTest, AMoveToANodeThatDiesGoesElsewhere) {
  TestFleet test(9, {.replace_after = absl::ZeroDuration()});
  test.Write(1);
  const NodeId drained = test.Copysets().begin()->nodes()[0];
  test.fleet().node(drained).is_draining = true;
  test.fleet().node(test.Decide().begin.at(0).to).is_up = false;
  test.RunFor(absl::Minutes(2));
  EXPECT_TRUE(test.fleet().IsDrained(drained));
}

TEST(PlacementTest, NoMoveIsUndoneWhileTheOldMembersLackAQuorumToo) {
  TestFleet test(6, {.balances = false});
  test.Write(2, 10 * kGiB);
  const Copyset::Nodes nodes = test.Copysets().begin()->nodes();
  test.fleet().node(nodes[0]).is_draining = true;
  ASSERT_FALSE(test.Decide().begin.empty());
  for (const size_t i : {2, 3, 4}) test.fleet().node(nodes[i]).is_up = false;
  EXPECT_TRUE(test.Decide().undo.empty());
  test.fleet().node(nodes[4]).is_up = true;
  EXPECT_THAT(test.Decide().undo,
              ::testing::Contains(::testing::Field(&Move::failure, Failure::kHoldsUpCommits)));
}

TEST(PlacementTest, RunningMovesKeepNoRepairFromBeginning) {
  TestFleet test(4, {.balances = false});
  test.Write(4, 10 * kGiB);
  const Copyset::Nodes nodes = test.Copysets().begin()->nodes();
  test.fleet().node(nodes[0]).is_draining = true;
  const std::vector<Move> running = test.Decide().begin;
  ASSERT_FALSE(running.empty());
  const Move move = running.front();
  Group& group = test.fleet().volumes[0].groups[move.segment.pg.value()];
  const auto repairs = [&test] {
    return std::ranges::count(NextMoves(test.fleet(), {.copies_per_node = 1}).begin, Cause::kRepair,
                              &Move::cause);
  };
  // The group that moves loses a segment in another zone.
  group.members->missing = group.members->lost = {nodes[2]};
  EXPECT_EQ(repairs(), 1);
  group.members->lagging = {nodes[4]};
  EXPECT_EQ(repairs(), 0) << "commits would wait for a copy";
  group.members->missing = group.members->lost = group.members->lagging = {};

  // Another group needs the node that is busy with the move.
  Group& other = test.fleet().volumes[0].groups[(move.segment.pg.value() + 1) % 4];
  other.members->changes.clear();
  other.members->missing = {nodes[0]};
  other.target = other.members->nodes.Exchanged(nodes[0], move.to);
  EXPECT_EQ(repairs(), 1);
}

TEST(PlacementTest, ATinyGroupThatHasMovedPromisesNoSpeed) {
  Pace pace;
  Move slow{.segment = {VolumeId(1), PgId(0)}, .bytes = 7 << 20};
  pace.TimeLeft({.under_way = {slow, {.bytes = 20 << 10}}}, Instant());
  slow.copied = slow.bytes / 10;
  const auto left = pace.TimeLeft({.under_way = {slow}}, Instant() + absl::Seconds(7));
  EXPECT_NEAR(absl::ToDoubleSeconds(left.value_or(absl::ZeroDuration())), 63, 8);
}

TEST(PlacementTest, ASizeThatRisesAndFallsIsNoProgress) {
  Pace pace;
  Instant now;
  std::optional<absl::Duration> left;
  for (uint64_t percent = 0; percent <= 50; ++percent) {
    const uint64_t bytes = (percent % 2 == 0 ? 100 : 130) * kGiB / 100;
    left = pace.TimeLeft({.under_way = {{.bytes = bytes, .copied = bytes / 100 * percent}}}, now);
    now = now + absl::Seconds(1);
  }
  EXPECT_NEAR(absl::ToDoubleSeconds(left.value_or(absl::ZeroDuration())), 50, 8);
}

TEST(PlacementTest, TheTimeLeftFollowsFromTheProgress) {
  TestFleet test(6, {.balances = false});
  test.Write(60, kGiB / 4);
  test.fleet().node(test.Copysets().begin()->nodes()[0]).is_draining = true;
  Pace pace;
  EXPECT_FALSE(pace.TimeLeft(test.Decide(), test.now()).has_value());
  test.Advance(Instant::Max());
  const Instant expected = test.now() + pace.TimeLeft(test.Decide(), test.now()).value();
  while (!test.Decide().empty()) test.Advance(Instant::Max());
  EXPECT_LT(absl::AbsDuration(expected - test.now()), absl::Seconds(15));
}

void ChangeAtRandom(TestFleet* test, Prng* prng) {
  Node& node = test->node(prng->Below(test->fleet().nodes.size()));
  const size_t volume = prng->Below(test->fleet().volumes.size());
  switch (prng->Below(6)) {
    case 0:
      return test->AddMachines(1, prng->Between(60, 200) * kGiB);
    case 1:
      node.is_draining = !node.is_draining;
      return;
    case 2:
      node.is_up = !node.is_up;
      return;
    case 3:
      test->AddVolume();
      return;
    default:
      test->AddGroup(volume);
      test->Decide();
      test->fleet().volumes[volume].groups.back().bytes = prng->Below(2 * kGiB);
  }
}

TEST(PlacementTest, AfterAnyHistoryMovesStopWithinTheLimits) {
  for (uint64_t seed = 1; seed <= 150; ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    TestFleet test(static_cast<int>(prng.Between(3, 9)));
    test.Write(static_cast<int>(prng.Between(1, 30)));
    for (int step = 0; step < 60; ++step) {
      ChangeAtRandom(&test, &prng);
      const Moves& moves = test.Decide();
      std::map<NodeId, int> copies, repairs;
      // Returns how many copies to its node count against the move, with itself.
      const auto count = [&](const Move& move) {
        ++copies[move.to];
        return move.cause == Cause::kRepair ? ++repairs[move.to] : copies[move.to];
      };
      for (const Move& move : moves.under_way) count(move);
      for (const Move& move : moves.begin) ASSERT_LE(count(move), 2);
      test.RunFor(absl::Seconds(prng.Below(prng.OneIn(5) ? 900 : 30)));
    }
    for (Node& node : test.fleet().nodes) node.is_up = true, node.is_draining = false;
    test.RunFor(absl::Hours(3));
    ASSERT_TRUE(test.Decide().empty());
    EXPECT_LE(test.Copysets().size(), Layout(&test.fleet(), {}).max_copysets());
  }
}

TEST(RiskTest, CountsTheSetsOfNodesWithinCopysets) {
  TestFleet test(6);
  const auto of = [&](uint32_t first) {
    std::vector<NodeId> six;
    while (six.size() < 6) six.emplace_back(first++);
    return test.fleet().CopysetOf(six).value();
  };
  const Risk risk = RiskOf(test.fleet(), {of(0), of(6)});
  EXPECT_DOUBLE_EQ(risk.write_by_three, 2 * 20 / 220.0);
  EXPECT_DOUBLE_EQ(risk.read_by_four, 2 * 15 / 495.0);
  EXPECT_DOUBLE_EQ(risk.read_by_zone_and_two, 2 * 6 / 28.0);
}

TEST(SimulationTest, AFleetStaysBalancedAndRepairsItsDisks) {
  const Scenario scenario{.nodes = 60, .volumes = 100, .days = 60, .disk_failures = 0.5};
  const Outcome outcome = Simulate(scenario, [](int) {}).value();
  EXPECT_NEAR(1.0 * outcome.stored / scenario.disk_bytes / 60, 0.6, 0.01);
  EXPECT_LE(outcome.most_use - outcome.least_use, 0.15);
  EXPECT_LE(outcome.copysets, 80u);
  EXPECT_GT(outcome.disk_failures, 0);
  EXPECT_GE(outcome.most_repairing, 4);
  EXPECT_LT(outcome.risk.write_by_three, outcome.risk_at_random.write_by_three / 4);
  EXPECT_EQ(Simulate(scenario, [](int) {})->moved, outcome.moved);
  EXPECT_FALSE(Simulate({.segment_bytes = 1 << 20}, [](int) {}).ok());
}

}  // namespace
}  // namespace sextant::placement

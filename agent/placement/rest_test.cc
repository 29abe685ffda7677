// Placement comes to rest, although the free space of disks dips. mutants.json plants a bug that
// the first test must find.
#include <utility>

#include "agent/placement/model.h"
#include "common/base/prng.h"
#include "common/base/text.h"
#include "gtest/gtest.h"

namespace sextant::placement {
namespace {

constexpr uint64_t kMebibyte = 1 << 20;

void AddMachinePerZone(Model* model, uint64_t disk) {
  for (int zone = 0; zone < quorum::kZones; ++zone) {
    const std::string machine = Text("m", model->fleet().nodes.size() / 2);
    for (int node = 0; node < 2; ++node) model->AddNode(zone, machine, disk);
  }
}

// Compactions take a large part of these disks. Model::Settle checks that the moves end.
TEST(RestTest, AFleetWithoutWritesStopsMoving) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    const uint64_t disk = prng.Between(1000, 2000) * kMebibyte, segment = 16 * kMebibyte;
    Model model({}, 64 * kMebibyte);
    AddMachinePerZone(&model, disk);
    AddMachinePerZone(&model, disk);
    ASSERT_TRUE(model.AddVolume());
    const uint64_t groups = 2 * disk * prng.Between(35, 55) / 100 / segment;
    while (model.fleet().volumes[0].groups.size() < groups) {
      model.AddGroup(0);
      model.Settle();
      model.fleet().volumes[0].groups.back().bytes = segment;
    }
    model.AddNode(0, "new", disk);
    model.Settle();
    const MovedBytes moved = model.moved();
    model.Advance(model.now() + 2 * kReclaimTime);
    model.Settle();
    EXPECT_EQ(model.moved(), moved);
  }
}

// Zone 0 has four nodes with disks of 100 GiB, and each has 40 groups of 1 GiB.
class DipTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kGroup = 1024 * kMebibyte;

  DipTest() {
    Model model({}, 64 * kMebibyte);
    AddMachinePerZone(&model, 100 * kGroup);
    AddMachinePerZone(&model, 100 * kGroup);
    model.AddVolume();
    for (int group = 1; group < 80; ++group) model.AddGroup(0);
    for (Group& group : model.fleet().volumes[0].groups) group.bytes = kGroup;
    model.Settle();
    fleet_ = model.fleet();
    PlanFor(absl::Seconds(1));
  }

  // Returns whether any group is to move.
  bool PlanFor(absl::Duration time) {
    for (const Instant end = now_ + time; now_ < end; now_ = now_ + absl::Seconds(1)) {
      placement_.Plan({}, now_, &fleet_);
    }
    return !NextMoves(fleet_, {}).empty();
  }

  Fleet fleet_;
  Placement placement_;
  Instant now_;
};

TEST_F(DipTest, ANodeGivesGroupsAwayOnlyIfItsSpaceStaysTaken) {
  const uint64_t free = std::exchange(fleet_.nodes[0].free, kGroup);
  EXPECT_FALSE(PlanFor(kReclaimTime - absl::Seconds(2)));
  fleet_.nodes[0].free = free;
  EXPECT_FALSE(PlanFor(absl::Seconds(1)));
  fleet_.nodes[0].free = kGroup;
  EXPECT_FALSE(PlanFor(kReclaimTime - absl::Seconds(2)));
  EXPECT_TRUE(PlanFor(absl::Seconds(4)));
}

TEST_F(DipTest, NoCopyBeginsIntoSpaceThatIsNotFreeYet) {
  fleet_.nodes[0].is_draining = true;
  for (Node& node : fleet_.nodes) node.free = kGroup;
  EXPECT_TRUE(PlanFor(absl::Seconds(1)));
  const Moves moves = NextMoves(fleet_, {});
  EXPECT_TRUE(moves.begin.empty());
  for (const Move& move : moves.waiting) EXPECT_EQ(move.obstacle, Obstacle::kNoSpace);
}

TEST(NodeTest, ReclaimableSpaceDoesNotHoldUpACopyThatFitsNow) {
  Node node;
  node.stored = 58 << 20;
  node.free = 214 << 20;
  node.reclaimable = 40 << 20;
  EXPECT_EQ(node.spare(), 14 << 20);
}

TEST_F(DipTest, WhatANeighbourOnTheDiskStoresIsNotReclaimable) {
  fleet_.nodes[1].disk = fleet_.nodes[0].disk;
  PlanFor(absl::Seconds(1));
  for (Group& group : fleet_.volumes[0].groups) {
    if (!group.IsOn(NodeId(1))) continue;
    group.bytes += kGroup / 8;
    for (const int node : {0, 1}) fleet_.nodes[node].free -= kGroup / 16;
  }
  PlanFor(absl::Seconds(1));
  EXPECT_EQ(fleet_.nodes[0].reclaimable, 0u);
}

}  // namespace
}  // namespace sextant::placement

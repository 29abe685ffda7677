// Stories of a writer that is gone, or seems to be, and of the readers that look after its place.
#include "compute-node/failover/failover.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "common/base/text.h"
#include "compute-node/failover/failover_testing.h"

namespace sextant::compute::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

// A writer and two readers that have watched it for a while.
class FailoverTest : public ::testing::Test {
 protected:
  FailoverTest() {
    world.AddReader("reader-1");
    world.AddReader("reader-2");
  }
  void Watch() {
    world.Begin();
    world.RunFor(20'000);
    ASSERT_THAT(world.claims, IsEmpty()) << "the writer lives";
  }
  World world;
};

TEST_F(FailoverTest, ADeadWriterIsReplacedByOneReader) {
  Watch();
  const int died_at = world.now;
  world.At("writer").is_up = false;
  world.RunFor(60'000);
  ASSERT_THAT(world.claims, ElementsAre("reader-1"));
  EXPECT_GE(world.claimed_at[0] - died_at, 2000 - kLifeSign);
  EXPECT_LE(world.claimed_at[0] - died_at, 2000 + kUnreachedAfter + 200);
  world.At("writer").is_up = true;
  world.RunFor(60'000);
  EXPECT_EQ(world.At("writer").epoch, 0) << "it was told, and follows";
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

TEST_F(FailoverTest, TheNextTakesOverFromHimWhoTookOver) {
  Watch();
  world.At("writer").is_up = false;
  world.RunFor(10'000);
  world.At("reader-1").is_up = false;
  world.RunFor(10'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1", "reader-2"));
}

TEST_F(FailoverTest, AWriterThatOnlyAReaderCannotReachIsLeftAlone) {
  world.At("reader-1").cut_from = {"writer", "reader-2"};
  Watch();
  EXPECT_EQ(world.At("reader-1").machine->obstacle(), "");
}

TEST_F(FailoverTest, AWriterWithoutStorageNodesIsReplacedThoughItAnswers) {
  Watch();
  world.At("writer").reaches_storage = false;
  world.RunFor(10'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

TEST_F(FailoverTest, AWriterThatBelievesItselfWellGetsTimeAndNoVeto) {
  Watch();
  world.At("writer").gives_life_signs = false;
  world.RunFor(5'000);
  EXPECT_THAT(world.claims, IsEmpty());
  world.RunFor(3'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

TEST_F(FailoverTest, AQuestionWhoseDeadlineNeverComesIsGivenUp) {
  Watch();
  world.At("writer").is_up = false;
  world.At("writer").is_mute = true;
  world.RunFor(4'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

TEST_F(FailoverTest, ThreeHungDisksCauseNoFailoverNotEvenWhenTheyReturn) {
  Watch();
  const auto hang = [this](bool is_stuck) {
    for (const char* node : {"az1-a", "az2-a", "az3-a"}) world.storage[node].is_stuck = is_stuck;
  };
  hang(true);
  world.At("writer").gives_life_signs = false;
  world.At("writer").is_blocked = true;
  world.RunFor(60'000);
  EXPECT_THAT(world.At("reader-1").machine->obstacle(), HasSubstr("stuck on az1-a, az2-a, az3-a"));
  hang(false);
  world.RunFor(3'000);
  world.At("writer").gives_life_signs = true;
  world.At("writer").is_blocked = false;
  world.RunFor(60'000);
  EXPECT_THAT(world.claims, IsEmpty());
}

TEST_F(FailoverTest, AWriterThatLacksAnotherGroupIsReplacedOnlyByAReaderThatReachesIt) {
  World::ComputeNode& writer = world.At("writer");
  world.pg_count = world.listed_groups = 2;
  world.last_group = {"az1-a", "az2-a", "az3-a"};
  for (const char* node : {"other-1", "other-2", "other-3"}) {
    world.last_group.emplace_back(node);
    world.storage[node].is_up = false;
  }
  for (const char* reader : {"reader-1", "reader-2"}) {
    world.At(reader).options.holders = {std::begin(kNodes), std::end(kNodes)};
  }
  Watch();
  writer.gives_life_signs = false;
  writer.is_blocked = true;
  world.RunFor(60'000);
  EXPECT_THAT(world.claims, IsEmpty()) << "the writer still serves reads";
  world.storage["other-1"].is_up = true;
  world.RunFor(10'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

TEST_F(FailoverTest, AWriterThatIsHeardByTooFewIsReplaced) {
  Watch();
  world.At("writer").is_up = false;
  for (int second = 0; second < 10; ++second) {  // as if it still reached two of them
    world.storage["az1-a"].heard_at = world.storage["az1-b"].heard_at = world.now;
    world.RunFor(1000);
  }
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

TEST_F(FailoverTest, AReaderWithoutStorageNodesLeavesItToAnother) {
  Watch();
  world.At("reader-1").reaches_storage = false;
  world.At("writer").is_up = false;
  world.RunFor(10'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-2"));
  EXPECT_THAT(world.At("reader-1").machine->obstacle(), HasSubstr("no storage node"));
}

TEST_F(FailoverTest, PriorityThenVdlThenNameSayWhoseTurnItIs) {
  world.AddReader("reader-3", {.priority = 0});
  world.At("reader-2").vdl = Lsn(101);
  Watch();
  for (const char* gone : {"writer", "reader-3", "reader-2"}) {
    world.At(gone).is_up = false;
    world.RunFor(10'000);
  }
  EXPECT_THAT(world.claims, ElementsAre("reader-3", "reader-2", "reader-1"));
}

// Neither hears of the other, so each believes that it is the first: the later claim wins, the
// earlier claimant is told and follows.
TEST_F(FailoverTest, TwoThatClaimAtOnceEndWithOneWriter) {
  world.At("reader-1").cut_from = {"reader-2"};
  world.At("reader-2").cut_from = {"reader-1"};
  Watch();
  world.At("writer").is_up = false;
  world.RunFor(60'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1", "reader-2"));
  EXPECT_EQ(world.At("reader-1").epoch, 0);
  EXPECT_NE(world.At("reader-2").epoch, 0);
}

TEST_F(FailoverTest, NobodyClaimsInARegionThatWasReplaced) {
  Watch();
  world.At("writer").gives_life_signs = false;
  world.At("writer").is_replaced = true;
  world.RunFor(60'000);
  EXPECT_THAT(world.claims, IsEmpty());
}

// reader-1 ranks first and could open the volume, but one of the four members that it reaches is
// full.
TEST_F(FailoverTest, AReaderThatCouldNotCommitLeavesTimeForOneThatItCannotReach) {
  world.storage["az3-a"].is_full = true;
  world.At("reader-1").cut_from = {"az2-a", "az2-b", "reader-2"};
  Watch();
  world.At("writer").is_up = false;
  world.RunFor(60'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-2"));
}

// As above, but the claim of reader-2 is slow. When the turn of reader-1 would end, only the epoch
// of one member shows that claim.
TEST_F(FailoverTest, AClaimThatHasReachedOneMemberRestartsTheWaitOfAnotherReader) {
  world.claim_lag = 2'000;
  world.storage["az3-a"].is_full = true;
  world.At("reader-1").cut_from = {"az2-a", "az2-b", "reader-2"};
  Watch();
  world.At("writer").is_up = false;
  world.RunFor(60'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-2"));
}

// Each of the ten readers lets the nine others go first, which would take nine seconds or more.
TEST_F(FailoverTest, TheWaitForOtherReadersIsLimited) {
  for (int reader = 3; reader <= 10; ++reader) world.AddReader(Text("reader-", reader));
  for (World::ComputeNode& node : world.nodes) node.options.has_lost_role = true;
  world.At("writer").is_up = false;
  world.Begin();
  world.RunFor(5'500);
  EXPECT_THAT(world.claims, IsEmpty());
  world.RunFor(1'500);
  EXPECT_THAT(world.claims, Not(IsEmpty()));
}

TEST_F(FailoverTest, AFlappingWriterIsLeftAlone) {
  Watch();
  for (int round = 0; round < 50; ++round) {
    world.At("writer").is_up = round % 2 == 1;
    world.RunFor(1000);
  }
  EXPECT_THAT(world.claims, IsEmpty());
}

// All processes of a machine that was suspended find that nobody was heard for long.
TEST_F(FailoverTest, AfterASleepOfAllTheWriterIsHeardFirst) {
  Watch();
  world.now += 3'600'000;
  world.At("writer").is_up = false;  // the last to wake up
  world.RunFor(50);
  world.At("writer").is_up = true;
  world.RunFor(10'000);
  EXPECT_THAT(world.claims, IsEmpty());
}

TEST_F(FailoverTest, NobodyClaimsWhereNoVolumeCouldBeOpened) {
  Watch();
  world.At("writer").is_up = false;
  for (const char* node : {"az1-a", "az2-a", "az3-a"}) world.storage[node].is_up = false;
  world.RunFor(20'000);
  EXPECT_THAT(world.claims, IsEmpty());
  EXPECT_THAT(world.At("reader-1").machine->obstacle(), HasSubstr("3 segments"));
  world.storage["az1-a"].is_up = true;
  world.RunFor(5'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

TEST_F(FailoverTest, AVolumeThatIsBeingMadeIsLeftToWhoMakesIt) {
  world.At("writer").is_up = false;
  for (auto& [name, node] : world.storage) node.epoch = 0;
  world.Begin();
  world.RunFor(20'000);
  EXPECT_THAT(world.claims, IsEmpty());
}

TEST_F(FailoverTest, ANodeThatHasJustLostTheRoleGoesLast) {
  world.At("reader-1").options.has_lost_role = true;
  world.At("writer").is_up = false;
  world.Begin();
  world.RunFor(10'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-2"));
}

TEST_F(FailoverTest, ThePenaltyExpires) {
  world.At("reader-1").options.has_lost_role = true;
  Watch();
  world.At("writer").is_up = false;
  world.RunFor(3'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

// No poll shows the fault, and each writer needs six seconds to notice it.
TEST_F(FailoverTest, TakeoversThatHaveNotHelpedBecomeRarerButLeaveTimeToCommitWithin15Seconds) {
  world.At("writer").options.node = "writer";
  Watch();
  for (int step = 0; step < 1000; ++step) {
    for (World::ComputeNode& node : world.nodes) {
      node.is_blocked = node.epoch != 0 && world.now >= node.open_at + 6'000;
    }
    world.RunFor(100);
  }
  ASSERT_GT(world.claims.size(), 5U);
  EXPECT_EQ(std::set(world.claims.begin(), world.claims.begin() + 3).size(), 3U) << "each tries";
  for (size_t i = 1; i < world.claims.size(); ++i) {
    const int pause = world.claimed_at[i] - world.claimed_at[i - 1];
    EXPECT_TRUE(i < 3 ? pause < 10'000 : pause >= 12'000 && pause < 14'000) << i << ": " << pause;
  }
}

TEST_F(FailoverTest, ANodeWhoseTakeoverHasNotHelpedReplacesADeadWriterAsSoonAsAny) {
  world.At("reader-1").options = {.node = "reader-1", .has_lost_role = true, .has_opened = true};
  world.At("writer").is_up = world.At("reader-2").is_up = false;
  world.Begin();
  world.RunFor(3'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

TEST_F(FailoverTest, ANodeThatHasOnlyLostToARivalHasNotTriedYet) {
  world.At("reader-1").options.has_lost_role = true;
  world.At("writer").is_blocked = true;
  world.At("reader-2").is_up = false;
  world.Begin();
  world.RunFor(8'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

TEST_F(FailoverTest, ASlowAnswerCounts) {
  for (const char* node : {"az1-a", "az1-b"}) world.storage[node].is_up = false;
  for (const char* node : {"az3-a", "az3-b"}) world.storage[node].round_trip = 1000;
  Watch();
  EXPECT_EQ(world.At("reader-1").machine->obstacle(), "");
  world.At("writer").is_up = false;
  world.RunFor(6'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

TEST_F(FailoverTest, OnlyAReaderWithFourGoodMembersDisplacesALivingWriter) {
  world.storage["az3-a"].is_full = true;
  world.At("reader-1").cut_from = {"az2-a", "az2-b", "writer", "reader-2"};
  Watch();
  world.At("writer").is_blocked = true;
  world.RunFor(60'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-2"));
}

TEST_F(FailoverTest, FullMembersSufficeOnlyWithoutALivingWriter) {
  for (auto& [name, node] : world.storage) node.is_full = true;
  world.At("reader-1").cut_from = {"writer"};
  world.At("writer").is_blocked = true;
  Watch();
  world.At("writer").is_up = false;
  world.RunFor(6'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

// A node that discovers the groups has claimed nothing yet, so the storage nodes do not hear it.
void BeginDiscovery(World::ComputeNode* node) { node->open_at = node->next_sign_at = 1'000'000; }

TEST_F(FailoverTest, TheDiscoveryOfManyGroupsGetsMoreTimeEvenIfItsStatusIsLate) {
  world.pg_count = 4096;
  Watch();
  BeginDiscovery(&world.At("writer"));
  world.RunFor(5'000);
  world.At("writer").is_late = true;
  // Answers that come late must not shorten the time: 6 s for each 512 groups.
  world.RunFor(43'000);
  EXPECT_THAT(world.claims, IsEmpty());
  world.RunFor(10'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

TEST_F(FailoverTest, ReadersThatNeverSawAWriterWaitForALateNodeOfALargeVolume) {
  world.pg_count = 4096;
  BeginDiscovery(&world.At("writer"));
  world.At("writer").is_late = true;
  world.At("reader-1").vdl = world.At("reader-2").vdl = Lsn();
  world.Begin();
  world.RunFor(45'000);
  EXPECT_THAT(world.claims, IsEmpty());
  world.RunFor(10'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

TEST_F(FailoverTest, OnlyAReaderThatIsPinnedToANewVolumeOpensIt) {
  for (auto& [name, node] : world.storage) node.epoch = 0;
  world.At("writer").is_up = false;
  world.AddReader("reader-3", {.pinned = VolumeId(8), .may_copy = true});
  world.AddReader("reader-4", {.pinned = VolumeId(7)});
  world.Begin();
  world.RunFor(10'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-4"));
  EXPECT_TRUE(world.At("reader-3").machine->lacks_volume());
}

TEST_F(FailoverTest, AReaderWithAnOldListNamesTheMembersThatItLacks) {
  Watch();
  Failover& machine = *world.At("reader-1").machine;
  machine.SetNodes({"az1-a", "az2-a", "az3-a"}, 2, false);
  world.RunFor(5'000);
  EXPECT_THAT(machine.obstacle(), HasSubstr("no address of az1-b, az2-b, az3-b"));
  machine.SetNodes({std::begin(kNodes), std::end(kNodes)}, 2, false);
  world.RunFor(5'000);
  EXPECT_EQ(machine.obstacle(), "");
}

TEST_F(FailoverTest, AFrozenWriterOfALargeVolumeIsReplacedAsSoonAsADeadOne) {
  world.pg_count = world.listed_groups = 4096;
  Watch();
  world.At("writer").is_up = false;
  world.At("writer").is_late = true;
  world.RunFor(3'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1"));
}

// Twenty nodes, of which six in a row hold group 0.
TEST(FailoverInAFleet, AsksTheMembersThenTheHoldersAndThenAll) {
  const auto name = [](int number) { return Text("n", number); };
  Failover::Options options{.pinned = VolumeId(7)};
  for (int i = 0; i < 20; ++i) options.storage_nodes.push_back(name(i));
  for (int i = 0; i < 8; ++i) options.holders.insert(name(i));
  Failover machine(options);
  Instant now;
  const auto nodes_asked = [&](int first_member) {
    now = std::max(now, machine.sleeps_until());
    machine.Tick(now, Lsn());
    protocol::SegmentStatus segment{.segment = {VolumeId(7), PgId(0)},
                                    .writer_silence = absl::ZeroDuration()};
    for (int slot = 0; slot < 6; ++slot)
      segment.membership.members.push_back({name(first_member + slot), "az"});
    const std::vector<std::string> asked = machine.TakeDuties().storage_nodes;
    for (const std::string& node : asked) {
      protocol::NodeStatus status{.node = node};
      if (const auto slot = segment.membership.SlotOf(node)) {
        segment.slot = *slot;
        status.segments = {segment};
      }
      machine.StorageAnswered(node, status, now);
    }
    return asked.size();
  };
  EXPECT_EQ(nodes_asked(0), 8u);
  EXPECT_EQ(nodes_asked(0), 6u);
  for (const size_t count : {6, 8, 20, 6}) {
    EXPECT_EQ(nodes_asked(10), count);
    EXPECT_EQ(machine.obstacle(), "");
  }
  for (const size_t count : {6, 14, 20, 14, 14, 14, 20}) EXPECT_EQ(nodes_asked(30), count);
  EXPECT_TRUE(machine.lacks_volume());
}

}  // namespace
}  // namespace sextant::compute::testing

// Stories of a writer that is gone, or seems to be, and of the readers that look after its place.
#include "compute-node/failover/failover.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <set>

#include "common/base/text.h"

namespace sextant::compute {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Standing = ComputeNodeWord::Standing;

constexpr int kStep = 10;             // ms between two ticks
constexpr int kLifeSign = 500;        // ms between two signs of a writer
constexpr int kOpening = 50;          // ms from a claim to an open volume
constexpr int kUnreachedAfter = 500;  // ms until a question to a sleeping node is given up

const char* const kNodes[] = {"az1-a", "az1-b", "az2-a", "az2-b", "az3-a", "az3-b"};

// Six storage nodes, a writer and readers, whose questions are answered a step later.
class World {
 public:
  struct StorageNode {
    bool is_up = true;
    bool is_old = false;  // does not say when it heard from a writer
    bool is_stuck = false;
    bool is_full = false;
    int round_trip = kStep;
    int heard_at = 0, able_heard_at = 0;
    int epoch = 1;
  };
  struct ComputeNode {
    std::string name;
    bool is_up = true;  // false: it sleeps, or is gone
    int epoch = 0;      // not 0: it leads, or did
    int open_at = 0;
    int next_sign_at = 0;
    bool reaches_storage = true;
    bool is_late = false;  // with its status
    bool is_mute = false;  // a question to it is neither answered nor given up
    bool gives_life_signs = true;
    bool is_blocked = false;
    Lsn vdl{100};
    Failover::Options options;
    std::unique_ptr<Failover> machine;  // of a reader
    std::set<std::string> cut_from;     // nodes that it does not reach
  };

  World() {
    for (const char* node : kNodes) storage[node];
    nodes.push_back({.name = "writer", .epoch = 1});
  }
  void AddReader(const std::string& name, Failover::Options options = {}) {
    options.node = name;
    nodes.push_back({.name = name, .options = std::move(options)});
  }
  void Begin() {
    for (ComputeNode& node : nodes) {
      if (node.epoch == 0) Follow(&node);
    }
  }
  void Follow(ComputeNode* node) {
    node->epoch = 0;
    Failover::Options options = node->options;
    for (const auto& [name, storage_node] : storage) options.storage_nodes.push_back(name);
    options.compute_nodes = nodes.size() - 1;
    options.least_room = 1;
    node->machine = std::make_unique<Failover>(std::move(options));
  }

  ComputeNode& At(const std::string& name) {
    for (ComputeNode& node : nodes) {
      if (node.name == name) return node;
    }
    std::abort();
  }

  void RunFor(int ms) {
    for (const int end = now + ms; now < end; now += kStep) {
      for (ComputeNode& node : nodes) Live(&node);
      std::vector<std::pair<int, std::function<void()>>> later;
      std::swap(later, answers_);
      for (auto& [at, answer] : later) {
        if (at <= now) {
          answer();
        } else {
          answers_.emplace_back(at, std::move(answer));
        }
      }
    }
  }

  std::map<std::string, StorageNode> storage;
  std::vector<ComputeNode> nodes;
  std::vector<std::string> claims;  // in order
  std::vector<int> claimed_at;
  uint32_t pg_count = 1;
  uint32_t listed_groups = 1;
  std::vector<std::string> last_group = {std::begin(kNodes), std::end(kNodes)};
  int now = 0;

 private:
  Instant Now() const { return Instant() + absl::Milliseconds(now); }

  void Live(ComputeNode* node) {
    if (!node->is_up) return;
    if (node->epoch != 0) return Lead(node);
    node->machine->Tick(Now(), node->vdl);
    const Failover::Duties duties = node->machine->TakeDuties();
    for (const std::string& name : duties.storage_nodes)
      AskStorage(node, name, duties.asks_all_groups);
    for (const size_t index : duties.compute_nodes) {
      AskComputeNode(node, index, &nodes[&nodes[index] < node ? index : index + 1]);
    }
    if (duties.claims) Claim(node);
  }

  // Whoever is told of a newer epoch follows.
  void Lead(ComputeNode* node) {
    if (now < node->next_sign_at || !node->reaches_storage || !node->gives_life_signs) return;
    node->next_sign_at = now + kLifeSign;
    for (auto& [name, storage_node] : storage) {
      if (!storage_node.is_up) continue;
      if (storage_node.epoch > node->epoch) return Follow(node);
      storage_node.heard_at = now;
      if (!node->is_blocked) storage_node.able_heard_at = now;
    }
  }

  void Claim(ComputeNode* node) {
    claims.push_back(node->name);
    node->options.has_lost_role = node->options.has_opened = true;  // once it follows again
    claimed_at.push_back(now);
    for (auto& [name, storage_node] : storage) {
      node->epoch = std::max(node->epoch, storage_node.epoch + 1);
    }
    node->open_at = now + kOpening;
    for (auto& [name, storage_node] : storage) {
      if (!storage_node.is_up) continue;
      storage_node.epoch = node->epoch;
      storage_node.heard_at = now;
      if (!node->is_blocked) storage_node.able_heard_at = now;
    }
  }

  void AskStorage(ComputeNode* node, const std::string& name, bool asks_all_groups) {
    const StorageNode& asked = storage[name];
    const bool is_there = asked.is_up && node->reaches_storage && !node->cut_from.contains(name);
    answers_.emplace_back(now + (is_there ? asked.round_trip : kUnreachedAfter), [=, this] {
      if (node->machine == nullptr) return;
      if (!is_there) {
        return node->machine->StorageAnswered(name, absl::UnavailableError("silent"), Now());
      }
      node->machine->StorageAnswered(name, Status(name, asks_all_groups ? listed_groups : 1),
                                     Now());
    });
  }

  protocol::NodeStatus Status(const std::string& name, uint32_t groups) {
    const StorageNode& node = storage[name];
    protocol::NodeStatus status{.node = name, .room = node.is_full ? 0 : 1};
    if (node.is_stuck) status.stuck = {"disk"};
    for (uint32_t pg = 0; pg < groups; ++pg) {
      protocol::SegmentStatus segment{.segment = {VolumeId(7), PgId(pg)},
                                      .epoch = VolumeEpoch(node.epoch)};
      segment.descriptor.geometry.pg_count = pg_count;
      for (size_t slot = 0; slot < std::size(kNodes); ++slot) {
        segment.membership.members.push_back(
            {pg + 1 == pg_count ? last_group[slot] : kNodes[slot], "az"});
      }
      if (!node.is_old) {
        segment.writer_silence = absl::Milliseconds(now - node.heard_at);
        segment.commit_silence = absl::Milliseconds(now - node.able_heard_at);
      }
      const auto slot = segment.membership.SlotOf(name);
      if (slot) status.segments.emplace_back(std::move(segment)).slot = *slot;
    }
    return status;
  }

  void AskComputeNode(ComputeNode* node, size_t index, ComputeNode* other) {
    if (other->is_mute) return;
    const bool is_there = other->is_up && node->cut_from.count(other->name) == 0;
    answers_.emplace_back(now + (is_there ? kStep : kUnreachedAfter), [=, this] {
      ComputeNodeWord word;
      if (is_there) {
        word = {.standing = other->epoch == 0                              ? Standing::kFollows
                            : !other->reaches_storage || other->is_blocked ? Standing::kBlocked
                            : now < other->open_at                         ? Standing::kOpens
                                                                           : Standing::kLeads,
                .node = other->name,
                .may_lead = true,
                .priority = other->options.priority,
                .vdl = other->vdl};
      }
      if (other->is_late) word = {.standing = Standing::kLate};
      node->machine->ComputeNodeAnswered(index, word, Now());
    });
  }

  std::vector<std::pair<int, std::function<void()>>> answers_;
};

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

TEST_F(FailoverTest, StorageNodesOfAnOlderReleaseProveNothing) {
  for (const char* node : {"az1-a", "az1-b", "az2-a", "az2-b"}) world.storage[node].is_old = true;
  Watch();
  world.At("writer").is_up = false;
  world.RunFor(20'000);
  EXPECT_THAT(world.claims, IsEmpty());
  EXPECT_THAT(world.At("reader-1").machine->obstacle(), HasSubstr("az1-a, az1-b, az2-a, az2-b"));
  world.storage["az1-a"].is_old = false;
  world.RunFor(5'000);
  EXPECT_THAT(world.claims, ElementsAre("reader-1")) << "three that say it are a read quorum";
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
}  // namespace sextant::compute

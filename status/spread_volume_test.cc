// The status of a volume whose groups lie on different nodes of a large cluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "client/admin/cluster_poll.h"
#include "client/admin/database_state.h"
#include "status/draw.h"
#include "status/groups.h"

namespace sextant::cli {
namespace {

// The zones a, b and c have the nodes a0 to a99 and so on. A node's address is its name.
class SpreadVolumeTest : public ::testing::Test {
 protected:
  SpreadVolumeTest() {
    writer_.set_role("writer");
    writer_.set_phase("open");
    for (const std::string zone : {"a", "b", "c"}) {
      for (int i = 0; i < 100; ++i) {
        const std::string name = zone + std::to_string(i);
        known_.storage.push_back({{.name = name, .address = name}, zone, {}});
      }
    }
  }

  static void AddNode(const std::string& node, const char* state, v1::PgProgress* pg) {
    v1::MemberProgress& member = *pg->add_members();
    member.set_node(node);
    member.set_zone(node.substr(0, 1));
    member.set_state(state);
  }
  // On the nodes `first` and `first + 1` of each zone.
  v1::PgProgress* AddGroupOn(int first) {
    v1::PgProgress* const pg = writer_.add_pgs();
    pg->set_pg(writer_.pgs_size() - 1);
    pg->set_membership("1.1");
    pg->set_is_in_effect(true);
    for (const std::string zone : {"a", "b", "c"}) {
      for (const int i : {first, first + 1}) AddNode(zone + std::to_string(i), "streaming", pg);
    }
    return pg;
  }
  static void BeginMove(const std::string& from, const std::string& to, v1::PgProgress* pg) {
    AddNode(to, "down", pg);
    v1::ChangeProgress& change = *pg->add_changes();
    change.set_from(from);
    change.set_to(to);
  }

  admin::ClusterStatus Poll(const std::set<std::string>& holders = {"a0"}) {
    polled_.clear();
    const auto storage = [this](const std::vector<std::string>& addresses) {
      std::vector<admin::StorageAnswer> answers;
      for (const std::string& address : addresses) {
        polled_.insert(address);
        answers.emplace_back(v1::NodeStatus());
        if (silent_.contains(address)) answers.back() = admin::LateError(address);
      }
      return answers;
    };
    const auto compute = [this] { return std::vector<admin::ComputeNodeAnswer>{{"w:1", writer_}}; };
    return admin::PollCluster(known_, holders, {storage, compute});
  }
  std::string Drawn() { return DrawCluster(Poll(), {.width = 160}); }

  admin::KnownNodes known_{.has_agents = true};
  v1::ComputeStatus writer_;
  std::set<std::string> silent_;
  std::multiset<std::string> polled_;
};

TEST_F(SpreadVolumeTest, OnlyHoldersAndMembersArePolledAndOnlyMembersCount) {
  AddGroupOn(0);
  silent_ = {"a50", "a51"};
  const admin::ClusterStatus cluster = Poll({"b1", "a50"});
  EXPECT_THAT(polled_, ::testing::ElementsAre("a0", "a1", "a50", "b0", "b1", "c0", "c1"));
  EXPECT_EQ(cluster.nodes.size(), 6u);
  EXPECT_TRUE(std::ranges::all_of(cluster.nodes, &admin::NodeView::answers));
  EXPECT_EQ(admin::ClusterJson(cluster)["other_nodes"].dump(), R"({"a":98,"b":98,"c":98})");
  Poll({});
  EXPECT_EQ(polled_.size(), 300u) << "the holders are not known";
}

TEST_F(SpreadVolumeTest, WithoutAWriterASilentHolderIsShown) {
  writer_.set_phase("recovering");
  silent_ = {"a1", "a2"};
  const admin::ClusterStatus cluster = Poll({"a0", "a1"});
  ASSERT_EQ(cluster.nodes.size(), 1u);
  EXPECT_EQ(cluster.nodes[0].name, "a1");
}

TEST_F(SpreadVolumeTest, EachGroupHasItsOwnQuorum) {
  for (const int first : {0, 2, 2, 4}) AddGroupOn(first);
  silent_ = {"a0", "b2", "c4"};
  EXPECT_THAT(Drawn(), ::testing::StartsWith("volume")) << "each group has lost only one";
  silent_ = {"a2", "b2", "c4"};
  EXPECT_THAT(Drawn(), ::testing::StartsWith("alert    one more loss stops commits\n"));
  EXPECT_THAT(Drawn(), ::testing::EndsWith("quorum   4 of 6 segments streaming (a commit needs 4)\n"
                                           "         3 groups lack a copy\n"
                                           "copyset  4 of 6  a2 a3 b2 b3 c2 c3  2 groups\n"
                                           "copyset  5 of 6  a4 a5 b4 b5 c4 c5  1 group\n"
                                           "copyset  6 of 6  a0 a1 b0 b1 c0 c1  1 group\n"));
}

TEST_F(SpreadVolumeTest, AFullDiskOfAnotherGroupDoesNotExplainALostQuorum) {
  AddGroupOn(0)->mutable_members(0)->set_state("no-space");
  AddGroupOn(2);
  silent_ = {"a2", "b2", "c2"};
  EXPECT_THAT(Drawn(),
              ::testing::StartsWith("alert    too few copies are known to be up to date\n"));
  writer_.mutable_blocked_pg()->set_pg(1);
  EXPECT_THAT(Drawn(), ::testing::StartsWith("alert    too few copies for commits\n"));
}

TEST_F(SpreadVolumeTest, TwoSilentMembersAreNoOutageOfTheirZone) {
  AddGroupOn(0);
  silent_ = {"a0", "a1"};
  EXPECT_THAT(Drawn(), ::testing::StartsWith("alert    the database's nodes in zone a are down;"));
}

TEST_F(SpreadVolumeTest, AMoveIsNoFaultUnlessItsTargetIsSilent) {
  BeginMove("a0", "a9", AddGroupOn(0));
  EXPECT_THAT(Drawn(), ::testing::HasSubstr("arriving"));
  EXPECT_THAT(Drawn(), ::testing::HasSubstr("no copy is missing"));
  EXPECT_THAT(Drawn(), ::testing::Not(::testing::HasSubstr("down")));
  EXPECT_EQ(admin::ClusterJson(Poll())["degraded_groups"], 0);
  EXPECT_EQ(admin::StateOfDatabase({{"w:1", writer_}}).name, "open");
  silent_ = {"a9"};
  EXPECT_THAT(Drawn(), ::testing::HasSubstr("down"));
}

TEST_F(SpreadVolumeTest, ThreeHundredMembersFitOnAScreen) {
  for (int pg = 0; pg < 500; ++pg) AddGroupOn(pg % 50 * 2);
  for (int pg = 0; pg < 20; ++pg) {
    BeginMove("c" + std::to_string(2 * pg), "c99", writer_.mutable_pgs(pg));
  }
  silent_ = {"b77"};
  const std::string text = Drawn();
  EXPECT_LE(std::ranges::count(text, '\n'), 25) << text;
  for (const char* part : {"| b77 ", "10/10 PGs down", "99 nodes without a fault",
                           "and 45 more with at least 5 of 6", "and 15 more: see"}) {
    EXPECT_THAT(text, ::testing::HasSubstr(part));
  }
}

TEST_F(SpreadVolumeTest, GroupsAtRestShareTheLineOfTheirCopyset) {
  for (const int first : {2, 2, 2, 0, 2}) AddGroupOn(first);
  BeginMove("a0", "a9", AddGroupOn(0));
  writer_.mutable_pgs(1)->mutable_members()->SwapElements(0, 1);
  const std::string moving =
      "pg 5  membership 1.1  a0 a1 b0 b1 c0 c1 a9\n"
      "      a0 -> a9: SCL 0 of 0\n";
  EXPECT_EQ(DrawGroupsByCopyset(writer_, Poll().changes),
            "pg 0-2,4  a2 a3 b2 b3 c2 c3\npg 3  a0 a1 b0 b1 c0 c1\n" + moving);
  EXPECT_THAT(DrawGroups(writer_, Poll().changes),
              ::testing::EndsWith("pg 4  membership 1.1  a2 a3 b2 b3 c2 c3\n" + moving));
}

}  // namespace
}  // namespace sextant::cli

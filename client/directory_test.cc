// Which region and which node a client turns to, by what the nodes answer.
#include "client/directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/run/clock.h"

namespace sextant::client {
namespace {

// Each address is a region of one node. They answer in the order in which they are asked.
class DirectoryTest : public ::testing::Test, public Transport {
 protected:
  void Shows(const std::string& region, RoleKind role, uint64_t epoch) {
    nodes_[region] = {.address = region,
                      .answers = true,
                      .node = region,
                      .role = role,
                      .phase = NodePhase::kOpen,
                      .epoch = epoch};
    nodes_[region].in_region = {
        .volume = VolumeId(9),
        .claim = {VolumeEpoch(epoch), role == RoleKind::kWriter ? region : ""}};
  }
  absl::StatusOr<std::string> Writer() {
    return directory_.Find(Preference::kWriter, run::Now(), [] { return false; });
  }

  std::map<std::string, NodeReport> nodes_;
  Directory directory_{{"eu", "us"}, /*seed=*/1, this};

 private:
  absl::StatusOr<std::unique_ptr<SqlStream>> Open(const std::string&, absl::Duration) override {
    return absl::UnimplementedError("no session is opened here");
  }
  void Ask(const std::vector<std::string>& addresses,
           const std::function<bool(const NodeReport&)>& hear) override {
    for (const std::string& address : addresses) {
      if (hear(nodes_.at(address))) return;
    }
  }
};

TEST_F(DirectoryTest, HearsEveryRegionFirstAndNeverGoesBack) {
  Shows("eu", RoleKind::kWriter, 1);
  Shows("us", RoleKind::kWriter, 459'000);
  EXPECT_EQ(Writer().value_or(""), "us");
  nodes_["us"] = {.address = "us"};
  directory_.Suspect("us");
  EXPECT_THAT(Writer().status().ToString(), ::testing::HasSubstr("has reached epoch 459000"));
}

TEST_F(DirectoryTest, ASessionStaysAtANodeThatHasFollowedThePromotionSince) {
  Shows("eu", RoleKind::kReader, 1);
  Shows("us", RoleKind::kWriter, 259'000);
  EXPECT_EQ(Writer().value_or(""), "us");
  EXPECT_TRUE(directory_.IsOutdated("eu"));
  Shows("eu", RoleKind::kReader, 259'000);
  EXPECT_FALSE(directory_.IsOutdated("eu"));
}

// Two nodes of one region. The status of a node is always old enough to be polled again.
class CutZoneTest : public DirectoryTest {
 protected:
  void Says(const std::string& node, RoleKind role, NodePhase phase, uint64_t epoch) {
    nodes_[node] = {.address = node,
                    .answers = true,
                    .node = node,
                    .role = role,
                    .phase = phase,
                    .epoch = epoch};
  }
  std::string Found(Preference preference = Preference::kWriter) {
    return zones_.Find(preference, run::Now() + absl::Minutes(1), [] { return false; })
        .value_or("");
  }
  void SetUp() override {
    Says("b", RoleKind::kReader, NodePhase::kFollowing, 1);
    Says("a", RoleKind::kWriter, NodePhase::kOpen, 1);
  }

  Directory zones_{{"a", "b"}, /*seed=*/1, this, absl::ZeroDuration()};
};

TEST_F(CutZoneTest, ABlockedWriterIsTakenUntilABetterOneAnswers) {
  nodes_["a"].phase = NodePhase::kBlocked;
  EXPECT_EQ(Found(), "a");
  Says("b", RoleKind::kWriter, NodePhase::kOpen, 2);
  EXPECT_EQ(Found(), "b");
}

TEST_F(CutZoneTest, TheNodesThatABlockedWriterNamesAreAsked) {
  nodes_["a"].phase = NodePhase::kBlocked;
  nodes_["a"].compute_nodes = {{"c", "c"}};
  Says("c", RoleKind::kWriter, NodePhase::kOpen, 2);
  EXPECT_EQ(Found(), "c");
}

TEST_F(CutZoneTest, AfterATimeoutASessionLeavesOnlyAReplacedWriter) {
  ASSERT_EQ(Found(), "a");
  zones_.Doubt("a");
  EXPECT_FALSE(zones_.ShouldLeave("a", Preference::kWriter, /*holds_state=*/true));
  Says("b", RoleKind::kWriter, NodePhase::kOpen, 2);
  EXPECT_EQ(Found(), "a") << "nobody polls while requests succeed";
  zones_.Doubt("a");
  EXPECT_TRUE(zones_.ShouldLeave("a", Preference::kWriter, /*holds_state=*/true));
  zones_.Suspect("b");
  EXPECT_EQ(Found(), "b") << "the lower epoch answers first, and does not end the search";
}

TEST_F(CutZoneTest, AStreamLeavesABlockedWriterWithoutAnyError) {
  ASSERT_EQ(Found(), "a");
  nodes_["a"].phase = NodePhase::kBlocked;
  Says("b", RoleKind::kWriter, NodePhase::kOpen, 2);
  zones_.Refresh("a", Preference::kWriter, /*is_stream=*/true);
  EXPECT_TRUE(zones_.ShouldLeave("a", Preference::kWriter, /*holds_state=*/false));
}

TEST_F(CutZoneTest, ReadsLeaveACutOffReaderAndReturnWhenItFollows) {
  ASSERT_EQ(Found(Preference::kReader), "b");
  nodes_["b"].phase = NodePhase::kCutOff;
  nodes_["a"].phase = NodePhase::kBlocked;
  EXPECT_EQ(Found(Preference::kReader), "b");
  nodes_["a"].phase = NodePhase::kOpen;
  EXPECT_FALSE(zones_.ShouldLeave("b", Preference::kReader, /*holds_state=*/true));
  EXPECT_TRUE(zones_.ShouldLeave("b", Preference::kReader, /*holds_state=*/false));
  EXPECT_EQ(Found(Preference::kReader), "a");
  nodes_["b"].phase = NodePhase::kFollowing;
  EXPECT_EQ(Found(Preference::kReader), "b");
}

// The agent of m1 answers first, and never learns of a move.
class NamedDatabaseTest : public CutZoneTest {
 protected:
  void Resolves(const std::string& address, const std::string& node,
                const std::string& region = "") {
    nodes_[address] = {
        .address = address, .answers = true, .compute_nodes = {{"", node}}, .region = region};
  }
  void SetUp() override {
    Says("a", RoleKind::kWriter, NodePhase::kOpen, 1);
    nodes_["a"].volume = VolumeId(7);
    Resolves("m1:2/shop", "a");
    Resolves("m2:2/shop", "a");
  }
  void ReplaceWriter(VolumeId volume) {
    nodes_["a"] = {.address = "a"};
    named_.Suspect("a");
    Says("c", RoleKind::kWriter, NodePhase::kOpen, 2);
    nodes_["c"].volume = volume;
    Resolves("m2:2/shop", "c");
  }
  std::string Resolved(Preference preference = Preference::kWriter) {
    const auto found = named_.Find(preference, run::Now(), [] { return false; });
    return found.value_or(found.status().ToString());
  }

  Directory named_{{"m1:2/shop", "m2:2/shop"}, /*seed=*/1, this};
};

TEST_F(NamedDatabaseTest, FindsAWriterThatNoKnownNodeNames) {
  ASSERT_EQ(Resolved(), "a");
  ReplaceWriter(VolumeId(7));
  EXPECT_EQ(Resolved(), "c");
}

TEST_F(NamedDatabaseTest, DoesNotFollowTheNameToAnotherVolume) {
  ASSERT_EQ(Resolved(), "a");
  ReplaceWriter(VolumeId(8));
  EXPECT_THAT(Resolved(), ::testing::HasSubstr("c (serves another volume"));
}

TEST_F(NamedDatabaseTest, NeverChoosesAnAgent) { EXPECT_EQ(Resolved(Preference::kOnly), "a"); }

TEST_F(NamedDatabaseTest, HearsTheAgentsOfEveryRegion) {
  Shows("eu", RoleKind::kWriter, 1);
  Shows("us", RoleKind::kWriter, 459'000);
  Resolves("m1:2/shop", "eu", "eu");
  Resolves("m2:2/shop", "us", "us");
  EXPECT_EQ(Resolved(), "us");
}

}  // namespace
}  // namespace sextant::client

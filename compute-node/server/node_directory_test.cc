// The nodes that a compute node takes from a fleet file, and those that announce themselves.
#include "compute-node/server/node_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace sextant::server {
namespace {

TEST(NodeDirectoryTest, AnAnnouncementCountsUntilItExpiresAndNeverOverridesTheList) {
  NodeDirectory directory("self", {.compute_nodes = {{"listed", "h:1"}}});
  const auto others = [&directory] { return AddressesOf(directory.OtherComputeNodes()); };
  const Instant soon = Instant() + absl::Seconds(1), later = soon + absl::Seconds(1);
  EXPECT_FALSE(directory.NoteAnnounced({"listed", "h:2"}, soon));
  EXPECT_FALSE(directory.NoteAnnounced({"self", "h:2"}, soon));
  EXPECT_TRUE(directory.NoteAnnounced({"new", "h:3"}, soon));
  const NodeDirectory::Snapshot before = directory.Get();
  EXPECT_TRUE(directory.NoteAnnounced({"new", "h:3"}, later));
  directory.ExpireAnnounced(soon);
  EXPECT_EQ(directory.Get(), before);
  EXPECT_TRUE(directory.SetListed({.compute_nodes = {{"listed", "h:4"}}}));
  EXPECT_THAT(others(), ::testing::ElementsAre("h:4", "h:3"));
  directory.ExpireAnnounced(later);
  EXPECT_THAT(others(), ::testing::ElementsAre("h:4"));
}

TEST(NodeDirectoryTest, FoundersComeFirstAndOnlyMainHasRegions) {
  fleet::FleetFile file{
      .storage_nodes = {{"spare", "a", "h:1"}}, .region = "eu", .other_regions = {{.name = "us"}}};
  fleet::DatabaseLocation database{.name = "main",
                                   .founders = {"a1", "a2", "b1", "b2", "c1", "c2"}};
  for (const std::string& name : database.founders) {
    file.storage_nodes.push_back({name, name.substr(0, 1), "h:2"});
  }
  ClusterNodes nodes = NodesOfFleet(file, database).value_or(ClusterNodes());
  ASSERT_TRUE(nodes.has_founders);
  EXPECT_EQ(nodes.storage_nodes.back().member.node, "spare");
  EXPECT_EQ(nodes.NumberOfRegion(), volume::NumberOfRegion("eu", {"us"}));

  file.storage_nodes.pop_back();
  database.name = "_catalog";
  nodes = NodesOfFleet(file, database).value_or(ClusterNodes());
  EXPECT_EQ(nodes.storage_nodes.size(), 6u);
  EXPECT_FALSE(nodes.has_founders);
  EXPECT_FALSE(nodes.has_other_regions());
  EXPECT_EQ(nodes.region, "");
}

}  // namespace
}  // namespace sextant::server

// What --zone-latency means, and which ways it delays.
#include "local-cluster/zone_latencies.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace sextant::cli {
namespace {

TEST(ZoneLatencies, APairOfZonesGetsTheLongerTime) {
  const auto latencies = ParseZoneLatencies({"az3=10ms", "1ms"}, "200us");
  ASSERT_OK(latencies);
  EXPECT_EQ(latencies->Between("az2", "az1"), absl::Milliseconds(1));
  EXPECT_EQ(latencies->Between("az1", "az3"), absl::Milliseconds(10));
  EXPECT_EQ(latencies->Between("az3", "az2"), absl::Milliseconds(10));
  EXPECT_EQ(latencies->Between("az3", "az3"), absl::ZeroDuration());
  EXPECT_EQ(latencies->jitter, absl::Microseconds(200));
  EXPECT_TRUE(ParseZoneLatencies({"0"}, "")->round_trips.empty());
}

TEST(ZoneLatencies, AWrongValueIsNamed) {
  for (const char* text : {"1", "-1ms", "1s", "az4=1ms", "=1ms", "az1=", "inf"}) {
    EXPECT_THAT(ParseZoneLatencies({text}, "").status().ToString(), ::testing::HasSubstr(text));
  }
  EXPECT_FALSE(ParseZoneLatencies({"1ms"}, "much").ok());
}

TEST(ZoneLatencies, ComputeNodesAreSpreadOverTheZones) {
  const ClusterState state = NewClusterState({.readers = 3});
  std::vector<std::string> names;
  const std::vector<Region> zones = ZonesOf("dir", state);
  for (const NodeState& node : zones[0].state.nodes) names.push_back(node.name);
  EXPECT_THAT(names, ::testing::ElementsAre("az1-a", "az1-b", "writer", "reader-3"));
}

}  // namespace
}  // namespace sextant::cli

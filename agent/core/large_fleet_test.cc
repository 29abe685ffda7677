// 300 machines with 1,000 databases: the load is even, and a change touches only what it must.

#include <map>
#include <set>

#include "agent/core/fleet_testing.h"
#include "agent/core/gossip.h"
#include "agent/core/locations.h"
#include "agent/core/scheduler.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::fleet::testing {
namespace {

// Each machine has about ten compute nodes.
Cluster ScheduledCluster(int machines) {
  Cluster cluster(machines);
  for (int i = 0; i < machines * 10 / 3; ++i) cluster.Add(Text("db", i), DatabaseRecord::READY);
  Schedule(cluster.reports, &cluster.catalog);
  cluster.StartComputeNodes();
  return cluster;
}

TEST(LargeFleetTest, ADeadMachineMovesOnlyItsOwnNodes) {
  Cluster cluster = ScheduledCluster(300);
  for (const MachineReport& machine : cluster.reports) {
    EXPECT_THAT(machine.servers_size() - 2, ::testing::AnyOf(10, 11)) << machine.name();
  }
  EXPECT_EQ(FleetFileOf(cluster.State(), {}).databases.size(), 1001u);
  const Catalog before = cluster.catalog;
  Schedule(cluster.reports, &cluster.catalog);
  EXPECT_TRUE(AreEqual(cluster.catalog, before));

  cluster.machine("m150").set_silence_ms(30'000);
  Schedule(cluster.reports, &cluster.catalog);
  int changed = 0;
  for (const DatabaseRecord& database : cluster.catalog.databases()) {
    changed += !AreEqual(database, *FindDatabase(before, database.name()));
    std::set<std::string> zones;
    for (const Assignment& node : database.compute_nodes()) {
      EXPECT_NE(node.machine(), "m150");
      zones.insert(cluster.machine(node.machine()).zone());
    }
    EXPECT_EQ(zones.size(), 3u) << database.name();
  }
  EXPECT_EQ(changed, cluster.machine("m150").servers_size() - 2);
}

TEST(LargeFleetTest, AnExchangeGrowsInProportionAndRepeatsNoCatalog) {
  std::map<int, size_t> bytes;
  for (const int machines : {30, 300}) {
    const FleetState state = ScheduledCluster(machines).State();
    MachineGossip agent(FleetState{}, Instant());
    EXPECT_TRUE(agent.Merge(state, Instant()).value());
    const FleetState message = agent.StateFor(state.stamp(), Instant());
    EXPECT_FALSE(message.has_catalog());
    EXPECT_FALSE(agent.Merge(message, Instant()).value());
    bytes[machines] = message.ByteSizeLong();
  }
  EXPECT_LT(bytes[300], 11 * bytes[30]);
}

}  // namespace
}  // namespace sextant::fleet::testing

// The fleet file and the list of databases that an agent writes.
#include "agent/core/locations.h"

#include "agent/core/fleet_testing.h"
#include "agent/core/scheduler.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::fleet::testing {
namespace {

TEST(LocationsTest, TheFleetFileHasRecordedNodesAtTheirReportedAddresses) {
  Cluster cluster(3);
  cluster.Add("new", DatabaseRecord::CREATING);
  cluster.StartComputeNodes();
  PutNamed(Machine(4), &cluster.reports);
  cluster.machine("m1").mutable_servers(0)->set_listen("moved:2");
  cluster.machine("m2").set_was_heard(false);
  const FleetFile file = FleetFileOf(cluster.State(), {});
  ASSERT_EQ(file.storage_nodes.size(), 6u) << "with the silent m2, and without m4";
  EXPECT_EQ(file.storage_nodes[0], (NodeLocation{"m1-a", "az1", "moved:2"}));
  ASSERT_EQ(file.databases.size(), 1u);
  EXPECT_EQ(file.databases[0].compute_nodes.size(), 3u);
  EXPECT_TRUE(ParseFleetFile(FleetFileText(file)).value() == file);
}

TEST(LocationsTest, AMachineThatWaitsForTheCatalogHasPlacesForARepair) {
  Cluster cluster(3);
  for (const int number : {4, 5}) {
    MachineReport joining = Machine(number);
    *joining.mutable_stamp() = cluster.catalog.stamp();
    PutNamed(joining, &cluster.reports);
  }
  cluster.machine("m5").set_zone("a fourth");
  cluster.catalog.mutable_revoked()->add_holders("holder-1");
  cluster.catalog.mutable_revoked()->set_tokens_before(int64_t{1} << 60);
  const FleetFile file = FleetFileOf(cluster.State(), {});
  ASSERT_EQ(file.storage_nodes.size(), 8u);
  EXPECT_EQ(file.storage_nodes.back().name, "m4-b");
  EXPECT_TRUE(ParseFleetFile(FleetFileText(file)).value() == file);
}

TEST(LocationsTest, ClientsAreNotSentToTheCatalogOrToARestore) {
  Cluster cluster(3);
  cluster.Add("shop", DatabaseRecord::READY);
  cluster.Add("copy", DatabaseRecord::READY).set_is_hidden(true);
  Schedule(cluster.reports, &cluster.catalog);
  cluster.StartComputeNodes();
  const std::vector<client::DatabaseEntry> list = DatabaseListOf(cluster.State(), "logins");
  ASSERT_EQ(list.size(), 1u);
  EXPECT_EQ(list[0].name, "shop");
}

}  // namespace
}  // namespace sextant::fleet::testing

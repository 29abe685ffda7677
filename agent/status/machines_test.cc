// The table of machines shows as healthy only what is observed.
#include "agent/status/machines.h"

#include "agent/core/fleet_testing.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::cli {
namespace {

TEST(MachinesTest, TheServersOfASilentMachineAreUnknown) {
  using ::testing::ContainsRegex;
  fleet::testing::Cluster cluster(4);
  cluster.machine("m2").set_silence_ms(10'000);
  cluster.machine("m3").set_silence_ms(30'000);
  cluster.machine("m4").set_was_heard(false);
  fleet::PutNamed(fleet::testing::Machine(5), &cluster.reports);
  const std::string text = DrawMachinesAndServers(cluster.State());
  for (const char* line : {"m1 +az1 +up", "m2 +az2 +silent", "m3 +az3 +dead", "m4 +az1 +unknown",
                           "m5 +az2 +joining", "m1-a +m1 +storage +- +serving",
                           "m2-a +m2 +storage +- +unknown", "no writer of the catalog is seen"}) {
    EXPECT_THAT(text, ContainsRegex(line));
  }
}

TEST(MachinesTest, OnlyALiveControllerSaysThatAMachineIsDrained) {
  using Node = v1::PlacementReport::Node;
  fleet::testing::Cluster cluster(4);
  cluster.catalog.add_draining_machines("m4");
  const auto state_of_m4 = [&cluster] {
    const std::string text = DrawMachines(cluster.State());
    return text.substr(text.find("m4 "));
  };
  v1::PlacementReport& report = *cluster.machine("m1").mutable_placement();
  for (const char* name : {"m4-a", "m4-b"}) report.add_nodes()->set_name(name);
  report.mutable_nodes(0)->set_state(Node::DRAINED);
  report.mutable_nodes(1)->set_state(Node::DRAINING);
  EXPECT_THAT(state_of_m4(), ::testing::ContainsRegex("^m4 +az1 +draining"));
  report.mutable_nodes(1)->set_state(Node::DRAINED);
  EXPECT_THAT(state_of_m4(), ::testing::ContainsRegex("^m4 +az1 +drained"));
  cluster.machine("m1").set_silence_ms(10'000);
  EXPECT_THAT(state_of_m4(), ::testing::ContainsRegex("^m4 +az1 +draining"));
}

}  // namespace
}  // namespace sextant::cli

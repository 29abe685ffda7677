// Plans: competing offers, and the next generation of a catalog.
#include "agent/core/plan.h"

#include "agent/core/fleet_testing.h"
#include "agent/core/gossip.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace sextant::fleet::testing {
namespace {

TEST(PlanTest, ACommandContinuesWithThePlanThatItMeets) {
  const Catalog own = PlanOf(ReportsOfMachines(1, 4));
  const Catalog other = PlanOf(ReportsOfMachines(2, 5), /*seed=*/2);
  std::map<std::string, Catalog> kept = {{"m2", other}};
  OfferRound round(own);
  while (const std::string* const name = round.next()) {
    ASSERT_OK(round.Answered(kept.try_emplace(*name, round.catalog()).first->second));
  }
  for (const char* name : {"m3", "m4", "m5"}) EXPECT_TRUE(AreEqual(kept[name], other)) << name;
  EXPECT_TRUE(AreEqual(kept["m1"], own));
  EXPECT_TRUE(IsPlanDefeated(own, FirstVersionOf(other)));
  EXPECT_FALSE(IsPlanDefeated(own, FirstVersionOf(PlanOf(ReportsOfMachines(5, 7), /*seed=*/3))));
}

TEST(PlanTest, AnAgentKeepsItsFirstPlan) {
  const Reports reports = ReportsOfMachines(1, 3);
  MachineGossip agent{FleetState(), Instant()};
  agent.Offer(PlanOf(reports));
  agent.Offer(PlanOf(reports, /*seed=*/2));
  EXPECT_TRUE(AreEqual(agent.catalog(), PlanOf(reports)));
}

TEST(PlanTest, TheVolumeIsCreatedWhenAllReportThePlan) {
  Cluster cluster(3);
  cluster.catalog = PlanOf(cluster.reports);
  FleetState state = cluster.State();
  state.set_sender("m1");
  EXPECT_TRUE(MayCreateCatalog(state));
  state.mutable_machines(2)->clear_stamp();
  EXPECT_FALSE(MayCreateCatalog(state));
}

TEST(PlanTest, OnlyARecoveryGivesUpAPlanThatHasLostAnAcceptor) {
  Reports reports = ReportsOfMachines(1, 3);
  const Catalog plan = PlanOf(reports);
  Prng prng(2);
  EXPECT_TRUE(AreEqual(*PlanToOffer(plan, reports, /*renews=*/true, &prng), plan));
  reports[1].set_id(20);
  EXPECT_TRUE(AreEqual(*PlanToOffer(plan, reports, /*renews=*/false, &prng), plan));
  EXPECT_EQ(PlanToOffer(plan, reports, /*renews=*/true, &prng)->stamp().generation(), 2u);
}

TEST(PlanTest, ARecoveryKeepsDatabasesButCreatesNone) {
  Cluster cluster(3);
  cluster.Add("old", DatabaseRecord::READY);
  cluster.Add("new", DatabaseRecord::CREATING);
  Prng prng(2);
  const Catalog next = DrawPlan(cluster.catalog, cluster.reports, &prng).value();
  EXPECT_TRUE(IsNewer(next.stamp(), cluster.catalog.stamp()));
  EXPECT_NE(FindDatabase(next, "old"), nullptr);
  EXPECT_EQ(FindDatabase(next, "new"), nullptr);
  EXPECT_EQ(FindDatabase(next, "_catalog-1")->volume(), cluster.catalog.stamp().volume());
  EXPECT_EQ(FindDatabase(next, "_catalog-1")->state(), DatabaseRecord::DROPPING);
}

TEST(PlanTest, APlanNeedsExactlyThreeZones) {
  Prng prng(1);
  EXPECT_TRUE(absl::IsUnavailable(DrawPlan(Catalog(), ReportsOfMachines(1, 2), &prng).status()));
  Reports reports = ReportsOfMachines(1, 4);
  reports[3].set_zone("az4");
  EXPECT_TRUE(absl::IsFailedPrecondition(DrawPlan(Catalog(), reports, &prng).status()));
}

}  // namespace
}  // namespace sextant::fleet::testing

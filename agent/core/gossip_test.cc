// MachineGossip: which reports count as live, who keeps a name, and who is refused.
#include "agent/core/gossip.h"

#include "agent/core/fleet_testing.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace sextant::fleet::testing {
namespace {

Instant Second(int seconds) { return Instant() + absl::Seconds(seconds); }

// An agent that has started from `saved`, with the folder `id`.
MachineGossip AgentOf(int number, const FleetState& saved, uint64_t id = 0) {
  MachineReport own = Machine(number);
  if (id != 0) own.set_id(id);
  MachineGossip agent(saved, Second(0));
  agent.Publish(own, Second(0));
  return agent;
}

void Exchange(MachineGossip* caller, MachineGossip* callee) {
  ASSERT_OK(callee->Merge(caller->State(Second(0)), Second(0)));
  ASSERT_OK(caller->Merge(callee->State(Second(0)), Second(0)));
}

MachineReport KnownTo(const MachineGossip& agent, const std::string& name, int second = 0) {
  return *FindNamed(agent.State(Second(second)).machines(), name);
}

TEST(GossipTest, AMachineIsLiveOnlyAfterItWasHeard) {
  const FleetState saved = Cluster(3).State();
  MachineGossip m1 = AgentOf(1, saved), m2 = AgentOf(2, saved);
  EXPECT_FALSE(IsLive(KnownTo(m1, "m2")));
  Exchange(&m1, &m2);
  EXPECT_TRUE(IsLive(KnownTo(m1, "m2")));
  EXPECT_FALSE(IsLive(KnownTo(m1, "m3"))) << "both have only read of it";
  ASSERT_OK(m1.Merge(m2.State(Second(0)), Second(29)));
  EXPECT_TRUE(IsDead(KnownTo(m1, "m2", 30))) << "the same report again is no sign of life";
}

TEST(GossipTest, AnEmptyFolderTakesTheNameIfNobodyAnswers) {
  MachineGossip m1 = AgentOf(1, Cluster(3).State()), wiped = AgentOf(2, FleetState(), /*id=*/20);
  Exchange(&wiped, &m1);
  EXPECT_EQ(KnownTo(m1, "m2").id(), 2u);
  ASSERT_TRUE(wiped.rival().has_value());
  EXPECT_TRUE(wiped.SettleName(MachineReport(*wiped.rival()), FleetState()));
  Exchange(&wiped, &m1);
  EXPECT_EQ(KnownTo(m1, "m2").id(), 20u);
}

TEST(GossipTest, ASecondMachineDoesNotGetTheNameThroughANewAgent) {
  const FleetState saved = Cluster(3).State();
  MachineGossip m1(saved, Second(0)), second = AgentOf(2, FleetState(), /*id=*/20);
  MachineGossip m4 = AgentOf(4, FleetState());
  Exchange(&second, &m4);
  ASSERT_EQ(KnownTo(second, "m2").start(), KnownTo(m1, "m2").start());
  Exchange(&second, &m1);
  Exchange(&second, &m1);
  EXPECT_EQ(KnownTo(m1, "m2").id(), 2u);
  ASSERT_TRUE(second.rival().has_value());
  EXPECT_FALSE(second.SettleName(*second.rival(), AgentOf(2, saved).State(Second(0))));
}

TEST(GossipTest, OfTwoNewMachinesWithOneNameOneStays) {
  MachineGossip a = AgentOf(1, FleetState()), b = AgentOf(1, FleetState(), /*id=*/10);
  Exchange(&a, &b);
  EXPECT_FALSE(a.SettleName(KnownTo(b, "m1"), b.State(Second(0))));
  EXPECT_TRUE(b.SettleName(KnownTo(a, "m1"), a.State(Second(0))));
}

// An agent that has started from the folder of m2, at another address.
MachineGossip MovedAgent(const FleetState& saved) {
  MachineReport own = Machine(2);
  own.set_address("elsewhere:7000");
  MachineGossip agent(saved, Second(0));
  agent.Publish(own, Second(0));
  return agent;
}

TEST(GossipTest, ACloneEndsAndItsOriginalNamesIt) {
  const FleetState saved = Cluster(3).State();
  MachineGossip m1 = AgentOf(1, saved), m2 = AgentOf(2, saved), clone = MovedAgent(saved);
  Exchange(&m2, &m1);
  Exchange(&clone, &m1);
  EXPECT_EQ(KnownTo(m1, "m2").address(), Machine(2).address());
  ASSERT_TRUE(clone.rival().has_value());
  const MachineReport rival = *clone.rival();
  EXPECT_TRUE(clone.SettleName(rival, FleetState()));
  EXPECT_EQ(KnownTo(clone, "m2").start(), 0u) << "it waits, because m1 hears the original";
  Exchange(&clone, &m2);
  EXPECT_FALSE(clone.SettleName(rival, m2.State(Second(0))));
  EXPECT_EQ(m2.CloneAddress(Second(0)), "elsewhere:7000");
  EXPECT_EQ(m2.CloneAddress(Second(3600)), "");
}

TEST(GossipTest, AMovedMachineTakesItsNameAndYieldsIfTheOriginalRuns) {
  const FleetState saved = Cluster(3).State();
  MachineGossip m1 = AgentOf(1, saved), m2 = AgentOf(2, saved), moved = MovedAgent(saved);
  Exchange(&moved, &m1);
  ASSERT_TRUE(moved.rival().has_value());
  EXPECT_TRUE(moved.SettleName(MachineReport(*moved.rival()), FleetState()));
  Exchange(&moved, &m1);
  EXPECT_EQ(KnownTo(m1, "m2").address(), "elsewhere:7000");
  EXPECT_FALSE(moved.SettleName(KnownTo(m2, "m2"), m2.State(Second(0))));
  EXPECT_TRUE(m2.SettleName(KnownTo(moved, "m2"), moved.State(Second(0))));
}

TEST(GossipTest, AMachineOfAnotherZoneDoesNotGetTheName) {
  Cluster cluster(3);
  MachineGossip m1 = AgentOf(1, cluster.State());
  cluster.machine("m2").set_id(20);
  cluster.machine("m2").set_zone("az3");
  ASSERT_OK(m1.Merge(cluster.State(), Second(0)));
  EXPECT_EQ(KnownTo(m1, "m2").id(), 2u);
}

TEST(GossipTest, AnAgentJoinsOnlyAClusterThatItCalls) {
  const Cluster cluster(3);
  MachineGossip m1 = AgentOf(1, cluster.State()), m4 = AgentOf(4, FleetState());
  EXPECT_TRUE(m4.Ignores(cluster.catalog.stamp()));
  EXPECT_FALSE(m4.Ignores(PlanOf(cluster.reports).stamp())) << "an interrupted init needs it";
  EXPECT_FALSE(m1.Ignores(m4.catalog().stamp()));
  Exchange(&m4, &m1);
  EXPECT_FALSE(m4.Ignores(cluster.catalog.stamp()));
}

TEST(GossipTest, AnotherClusterIsRefused) {
  Cluster other(4);
  other.catalog = FirstVersionOf(PlanOf(other.reports, /*seed=*/2));
  MachineGossip m1 = AgentOf(1, Cluster(3).State());
  EXPECT_TRUE(absl::IsFailedPrecondition(m1.Merge(other.State(), Second(0)).status()));
  EXPECT_EQ(m1.State(Second(0)).machines_size(), 3);
}

TEST(GossipTest, ASilentMachineIsForgottenUnlessItIsRecorded) {
  MachineGossip m1 = AgentOf(1, Cluster(3).State()), m4 = AgentOf(4, FleetState());
  Exchange(&m4, &m1);
  const FleetState of_peer = m1.State(Second(300));
  ASSERT_EQ(of_peer.machines_size(), 4);
  ASSERT_OK(m1.Merge(of_peer, Second(300)));
  EXPECT_EQ(m1.State(Second(300)).machines_size(), 3);
}

}  // namespace
}  // namespace sextant::fleet::testing

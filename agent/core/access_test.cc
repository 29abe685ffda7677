// Whose certificates are refused, who gets the authority's key, and what is recorded of a machine.
#include "agent/core/access.h"

#include "agent/core/drain.h"
#include "agent/core/fleet_testing.h"
#include "agent/core/scheduler.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::fleet::testing {
namespace {

class AccessTest : public ::testing::Test {
 protected:
  using Kind = auth::Holder::Kind;

  AccessTest() {
    for (MachineReport& machine : cluster_.reports) {
      machine.set_certificate("holder-" + machine.name());
      machine.set_authorities(1);
    }
    Schedule(cluster_.reports, &cluster_.catalog);
  }

  bool Accepts(const std::string& id, std::optional<int64_t> token_time = std::nullopt) const {
    const Kind kind = id == auth::kTokenName ? Kind::kToken : Kind::kMachine;
    return RevocationsOf(cluster_.catalog, regions_).Check({kind, "", id, token_time}).ok();
  }
  std::vector<std::string> NextSigners() const {
    const FleetState state = cluster_.State();
    std::vector<std::string> names;
    for (const MachineReport* machine : SignersToAdd(state)) names.push_back(machine->name());
    return names;
  }

  Cluster cluster_{5};
  std::vector<FleetState> regions_;
};

TEST_F(AccessTest, ARemovedMachineIsRefusedInAllRegionsAlsoIfItsNameIsUsedAgain) {
  ASSERT_TRUE(RemoveMachine("m4", &cluster_.catalog).ok());
  EXPECT_FALSE(Accepts("holder-m4"));
  EXPECT_FALSE(Accepts("name-m4"));
  EXPECT_TRUE(Accepts("holder-m5"));
  EXPECT_THAT(RevocationsOf(Catalog(), {cluster_.State()}).holders,
              ::testing::Contains("holder-m4"));
  MachineReport& successor = cluster_.machine("m4");
  successor.set_id(44);
  successor.clear_certificate();
  Admit(successor, &cluster_.catalog);
  EXPECT_FALSE(Accepts("holder-m4"));
  EXPECT_TRUE(Accepts("name-m4")) << "as an agent of release 0.4.0 signs it";
}

TEST_F(AccessTest, OnlyTheCertificatesOfTheClusterAndItsRegionsAreAccepted) {
  const auto accepts = [this](uint64_t cluster) {
    return RevocationsOf(cluster_.catalog, regions_).Check({.cluster = ClusterIdOf(cluster)}).ok();
  };
  EXPECT_TRUE(accepts(cluster_.catalog.stamp().cluster()));
  EXPECT_TRUE(accepts(0)) << "as release 0.5.0 signs it";
  EXPECT_FALSE(accepts(7));
  v1::RegionRecord& region = *cluster_.catalog.add_other_regions();
  region.set_name("us");
  EXPECT_TRUE(accepts(7)) << "it may be that region";
  regions_.emplace_back().mutable_catalog()->set_region("us");
  regions_[0].mutable_stamp()->set_cluster(7);
  EXPECT_TRUE(accepts(7));
  EXPECT_FALSE(accepts(8));
  region.set_cluster(8);
  EXPECT_FALSE(accepts(7));
  EXPECT_TRUE(accepts(8));
  cluster_.catalog = PlanOf(cluster_.reports);
  EXPECT_TRUE(accepts(7)) << "its plan may have won";
}

TEST_F(AccessTest, ACertificateIsRenewedForTheIdOnlyIfThereIsASigner) {
  MachineReport& own = cluster_.machine("m4");
  own.set_certificate_names_cluster(false);
  EXPECT_FALSE(AwaitsClusterId(cluster_.State(), own));
  for (const char* name : {"m1", "m2"}) {
    cluster_.machine(name).set_can_sign(true);
    EXPECT_TRUE(AwaitsClusterId(cluster_.State(), own));
  }
  own.set_certificate_names_cluster(true);
  EXPECT_FALSE(AwaitsClusterId(cluster_.State(), own));
}

TEST_F(AccessTest, ALostMachineIsRefusedWhileItIsRecordedAndReturnsWithANewCertificate) {
  ASSERT_TRUE(RevokeLostMachine("m3", &cluster_.catalog));
  Schedule(cluster_.reports, &cluster_.catalog);
  EXPECT_TRUE(IsRevokedAsLost(cluster_.catalog, "m3")) << "despite its last report";
  EXPECT_FALSE(Accepts("holder-m3"));
  cluster_.machine("m3").set_certificate("holder-new");
  Schedule(cluster_.reports, &cluster_.catalog);
  EXPECT_FALSE(IsRevokedAsLost(cluster_.catalog, "m3"));
  EXPECT_FALSE(Accepts("holder-m3"));
}

TEST_F(AccessTest, AnEmptyDiskRevokesTheCertificateOfTheLostOne) {
  MachineReport wiped = cluster_.machine("m3");
  wiped.set_id(33);
  wiped.set_certificate("holder-new");
  Admit(wiped, &cluster_.catalog);
  Admit(cluster_.machine("m3"), &cluster_.catalog);
  EXPECT_FALSE(Accepts("holder-m3"));
  wiped.set_certificate(auth::kTokenName);
  Admit(wiped, &cluster_.catalog);
  EXPECT_TRUE(Accepts("holder-new")) << "despite two late reports";
}

TEST_F(AccessTest, RemovalRevokesNothingThatAnotherMachineMayHave) {
  for (const char* name : {"m1", "m4"}) cluster_.machine(name).set_certificate("serial-1");
  cluster_.machine("m5").set_certificate(auth::kTokenName);
  Schedule(cluster_.reports, &cluster_.catalog);
  for (const char* name : {"m4", "m5"}) ASSERT_TRUE(RemoveMachine(name, &cluster_.catalog).ok());
  EXPECT_THAT(cluster_.catalog.revoked().holders(), ::testing::ElementsAre("name-m4", "name-m5"));
  ASSERT_TRUE(RemoveMachine("m1", &cluster_.catalog).ok());
  EXPECT_FALSE(Accepts("serial-1"));
}

TEST_F(AccessTest, ARevokedTokenTakesTheCertificatesOfUnrecordedMachinesWithIt) {
  cluster_.machine("m5").set_certificate(auth::kTokenName);
  cluster_.machine("m4").set_certificate("holder-renewed");
  EXPECT_TRUE(Accepts(auth::kTokenName, 0));
  RevokeTokens(100, {cluster_.State()}, &cluster_.catalog);
  RevokeTokens(50, {cluster_.State()}, &cluster_.catalog);
  EXPECT_FALSE(Accepts(auth::kTokenName, 0)) << "of release 0.4.0";
  EXPECT_FALSE(Accepts(auth::kTokenName, 99));
  EXPECT_FALSE(Accepts("holder-hidden", 99));
  EXPECT_TRUE(Accepts(auth::kTokenName, 100));
  EXPECT_TRUE(Accepts("holder-m1", 99));
  EXPECT_TRUE(Accepts("holder-renewed", 99));
  EXPECT_TRUE(Accepts("name-operator"));

  const v1::Revoked archived = cluster_.catalog.revoked();
  cluster_ = Cluster(3);
  cluster_.machine("m1").set_certificate("holder-new");
  RestoreRevocations(archived, cluster_.State(), &cluster_.catalog);
  EXPECT_TRUE(Accepts("holder-new", 99));
  EXPECT_FALSE(Accepts("holder-m1", 99));
}

TEST_F(AccessTest, OneRecordedMachineOfEachZoneGetsTheKey) {
  using ::testing::ElementsAre;
  EXPECT_THAT(NextSigners(), ElementsAre("m1", "m2", "m3"));
  for (const char* name : {"m1", "m2", "m3"}) cluster_.machine(name).set_can_sign(true);
  EXPECT_THAT(NextSigners(), ElementsAre());
  MachineReport stranger = Machine(6);
  stranger.set_authorities(1);
  PutNamed(stranger, &cluster_.reports);
  for (const char* name : {"m1", "m2", "m3"}) cluster_.machine(name).set_was_heard(false);
  cluster_.catalog.add_draining_machines("m5");
  EXPECT_THAT(NextSigners(), ElementsAre("m4"));
}

TEST_F(AccessTest, ADiskStaysRecordedUntilItsNodeServesElsewhere) {
  ServerReport& node = *cluster_.machine("m1").mutable_servers(0);
  const auto disks = [this] {
    Admit(cluster_.machine("m1"), &cluster_.catalog);
    return FindMachine(cluster_.catalog, "m1")->disks_size();
  };
  node.set_mount("/disk");
  EXPECT_EQ(disks(), 1);
  node.clear_mount();
  node.set_is_held(true);
  EXPECT_EQ(disks(), 1);
  node.set_is_held(false);
  EXPECT_EQ(disks(), 0);
}

TEST_F(AccessTest, AMachineMovesOnlyToAZoneOfTheCluster) {
  cluster_.catalog.add_draining_machines("m4");
  EXPECT_THAT(ChangeZone("m4", "az9", cluster_.reports, &cluster_.catalog).ToString(),
              ::testing::HasSubstr("would be a fourth"));
  ASSERT_TRUE(ChangeZone("m4", "az3", cluster_.reports, &cluster_.catalog).ok());
  Schedule(cluster_.reports, &cluster_.catalog);
  EXPECT_EQ(FindMachine(cluster_.catalog, "m4")->zone(), "az3") << "despite its old report";
  EXPECT_FALSE(IsDraining(cluster_.catalog, "m4"));
}

}  // namespace
}  // namespace sextant::fleet::testing

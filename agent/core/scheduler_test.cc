// The scheduler: where compute nodes go, when they move, and what a catalog asks for.
#include "agent/core/scheduler.h"

#include "agent/core/fleet_testing.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace sextant::fleet::testing {
namespace {

using ::testing::Contains;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;
using ::testing::UnorderedElementsAre;

class SchedulerTest : public ::testing::Test, protected Cluster {
 protected:
  SchedulerTest() : Cluster(3) {}
  void Step() { Schedule(reports, &catalog); }
  void Settle() {
    for (int i = 0; i < 5; ++i) {
      Step();
      StartComputeNodes();
    }
  }
};

TEST_F(SchedulerTest, ADatabaseGetsItsNodesOnlyWhenItsCreationIsRecorded) {
  const DatabaseRecord created = Add("shop", DatabaseRecord::CREATING);
  Step();
  EXPECT_THAT(MachinesOf("shop"), IsEmpty());
  EXPECT_THAT(DutiesOf(catalog, reports).create, SizeIs(1));
  FinishCreation(created, &catalog);
  Settle();
  EXPECT_THAT(MachinesOf("shop"), UnorderedElementsAre("m1", "m2", "m3"));
  EXPECT_THAT(DutiesOf(catalog, reports).promote, SizeIs(1));
}

TEST_F(SchedulerTest, ACreationOnAReplacedDirectoryDoesNotCount) {
  const DatabaseRecord created = Add("shop", DatabaseRecord::CREATING);
  machine("m1").mutable_servers(0)->set_directory(101);
  Step();
  FinishCreation(created, &catalog);
  EXPECT_EQ(database("shop").state(), DatabaseRecord::CREATING);
  EXPECT_EQ(database("shop").founders(0).directory(), 101u);
}

TEST_F(SchedulerTest, NodesLeaveADeadMachineAndReturnOneAtATime) {
  Add("shop", DatabaseRecord::READY);
  Settle();
  machine("m3").set_silence_ms(29'000);
  Settle();
  EXPECT_THAT(MachinesOf("shop"), Contains("m3"));
  machine("m3").set_silence_ms(30'000);
  Settle();
  EXPECT_THAT(MachinesOf("shop"), ::testing::AllOf(SizeIs(3), Not(Contains("m3"))));
  machine("m3").set_silence_ms(0);
  Step();
  Step();
  EXPECT_THAT(MachinesOf("shop"), SizeIs(4)) << "the new node does not serve yet";
  Settle();
  EXPECT_THAT(MachinesOf("shop"), UnorderedElementsAre("m1", "m2", "m3"));
}

TEST_F(SchedulerTest, AControllerThatHearsOneZoneMovesNothing) {
  machine("m2").set_silence_ms(60'000);
  machine("m3").set_silence_ms(60'000);
  Step();
  EXPECT_THAT(MachinesOf(kCatalogDatabase), UnorderedElementsAre("m1", "m2", "m3"));
}

TEST_F(SchedulerTest, FewerReadersKeepTheWriter) {
  Add("shop", DatabaseRecord::READY);
  Settle();
  machine("m3").mutable_servers()->rbegin()->set_role("writer");
  ASSERT_OK(SetReaders("shop", 0, &catalog));
  Step();
  Step();
  EXPECT_THAT(MachinesOf("shop"), UnorderedElementsAre("m3"));
}

TEST_F(SchedulerTest, ReadOnlyReadersComeAndGoBesideTheOthers) {
  Add("shop", DatabaseRecord::READY);
  const auto count = [this](bool is_read_only) {
    return std::ranges::count(FindDatabase(catalog, "shop")->compute_nodes(), is_read_only,
                              &Assignment::is_read_only);
  };
  for (const uint32_t wanted : {2, 0}) {
    ASSERT_OK(SetReaders("shop", wanted, &catalog, /*are_read_only=*/true));
    Settle();
    EXPECT_EQ(count(true), wanted);
    EXPECT_EQ(count(false), 3);
  }
}

TEST_F(SchedulerTest, OnlyARecordDeletesAVolume) {
  const VolumeId volume(Add("shop", DatabaseRecord::READY).volume());
  Settle();
  FinishDrop(volume, &catalog);
  ASSERT_OK(BeginDrop(volume, &catalog));
  EXPECT_THAT(DutiesOf(catalog, reports).erase, UnorderedElementsAre(volume));
  FinishDrop(volume, &catalog);
  EXPECT_THAT(DutiesOf(catalog, reports).erase, IsEmpty()) << "though its nodes are still reported";
}

TEST_F(SchedulerTest, AFounderStaysUntilTheVolumeIsCreated) {
  const DatabaseRecord created = Add("shop", DatabaseRecord::CREATING);
  EXPECT_TRUE(absl::IsFailedPrecondition(RemoveMachine("m1", &catalog)));
  FinishCreation(created, &catalog);
  ASSERT_OK(RemoveMachine("m1", &catalog));
  Step();
  EXPECT_EQ(FindMachine(catalog, "m1"), nullptr) << "though it still reports";
}

}  // namespace
}  // namespace sextant::fleet::testing

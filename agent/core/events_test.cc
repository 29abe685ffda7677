// Events follow from changes of the catalog and the reports, also across controllers.
#include "agent/core/events.h"

#include "agent/core/fleet_testing.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::fleet::testing {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Each of three machines has a compute node of the catalog. m1 has the writer.
class EventsTest : public ::testing::Test, protected Cluster {
 protected:
  EventsTest() : Cluster(3) {
    StartComputeNodes();
    Lead("m1");
    first_ = Texts();
  }

  ServerReport& ComputeNodeOn(const std::string& name) { return *machine(name).mutable_servers(2); }
  void Lead(const std::string& name) {
    controller_ = name;
    ComputeNodeOn(name).set_role("writer");
    ComputeNodeOn(name).set_is_open(true);
  }
  std::string WriterText(const std::string& name) {
    return Text(ComputeNodeOn(name).name(), " on ", name, " is the writer of _catalog");
  }

  // Of the new events. Those of troubles begin with "!".
  std::vector<std::string> Texts() {
    FleetState state = State();
    state.set_sender(controller_);
    std::vector<std::string> texts;
    for (const FleetEvent& event : DeriveEvents(state, now_, &baseline_)) {
      texts.push_back(Text(event.is_trouble() ? "!" : "", event.text()));
    }
    return texts;
  }

  std::string controller_;
  absl::Time now_ = absl::UnixEpoch();
  v1::EventBaseline baseline_;
  std::vector<std::string> first_;
};

TEST_F(EventsTest, AClusterIsDescribedOnce) {
  EXPECT_THAT(first_, Contains("the machine m2 is recorded in zone az2"));
  EXPECT_THAT(first_, Contains(WriterText("m1")));
  EXPECT_THAT(first_, ::testing::Each(::testing::Not(::testing::StartsWith("!"))));
  const v1::EventBaseline before = baseline_;
  EXPECT_THAT(Texts(), IsEmpty());
  EXPECT_TRUE(AreEqual(before, baseline_));
}

TEST_F(EventsTest, ANewControllerRecordsTheFailureOfItsPredecessor) {
  Lead("m2");
  machine("m1").set_silence_ms(2'000);
  EXPECT_THAT(Texts(), ElementsAre("the controller runs on m2"));
  machine("m1").set_silence_ms(4'000);
  EXPECT_THAT(Texts(), ElementsAre(WriterText("m2")));
  machine("m1").set_silence_ms(11'000);
  EXPECT_THAT(Texts(), ElementsAre("!m1 in zone az1 has not answered for 11s"));
  machine("m1").set_silence_ms(60'000);
  EXPECT_THAT(Texts(), IsEmpty());
  machine("m1").set_silence_ms(0);
  machine("m1").set_start(2);
  machine("m1").set_version("9.9");
  ComputeNodeOn("m1").set_is_open(false);
  EXPECT_THAT(Texts(), ElementsAre("m1 answers again",
                                   "the agent of m1 has restarted, and has version 9.9"));
}

TEST_F(EventsTest, ReportsFromTheDiskAreNoNews) {
  machine("m1").set_was_heard(false);
  machine("m1").mutable_servers(0)->set_state(ServerReport::STOPPED);
  EXPECT_THAT(Texts(), IsEmpty());
}

TEST_F(EventsTest, ATroubleIsOneEventWhileItsFiguresChange) {
  MachineReport& own = machine("m2");
  own.set_disk_bytes(1000);
  const auto with_free = [&](uint64_t bytes) {
    own.set_disk_free_bytes(bytes);
    return Texts();
  };
  EXPECT_THAT(with_free(99), ElementsAre("!a disk of m2 has less than 10 % free"));
  EXPECT_THAT(with_free(150), IsEmpty());
  EXPECT_THAT(with_free(90), IsEmpty());
  EXPECT_THAT(with_free(200), ElementsAre("the disks of m2 have at least 20 % free again"));
}

TEST_F(EventsTest, AnAgentsTroubleIsAnEventOnceItHasLasted) {
  MachineReport& own = machine("m2");
  const auto after = [&](int seconds, const std::string& trouble) {
    now_ += absl::Seconds(seconds);
    own.clear_troubles();
    if (!trouble.empty()) own.add_troubles(trouble);
    return Texts();
  };
  EXPECT_THAT(after(1, "starting"), IsEmpty());
  EXPECT_THAT(after(20, ""), IsEmpty());
  EXPECT_THAT(after(1, "late by 1s"), IsEmpty());
  EXPECT_THAT(after(9, "late by 10s"), IsEmpty());
  EXPECT_THAT(after(1, "late by 11s"), ElementsAre("!m2: late by 11s"));
  EXPECT_THAT(after(20, "late by 31s"), IsEmpty());
  EXPECT_THAT(after(1, ""), ElementsAre("m2 reports no trouble any more"));
}

TEST_F(EventsTest, ACrashAndItsEndAreRecorded) {
  ServerReport& node = *machine("m2").mutable_servers(0);
  node.set_crashes(1);
  node.set_state(ServerReport::STOPPED);
  EXPECT_THAT(Texts(),
              ElementsAre("!m2-a on m2 has crashed: see its log", "!m2-a on m2 does not serve"));
  node.set_state(ServerReport::SERVING);
  EXPECT_THAT(Texts(), ElementsAre("m2-a on m2 serves again"));
}

TEST_F(EventsTest, CopiesAreCompleteOnlyIfAllDatabasesAreObserved) {
  v1::PlacementReport& report = *machine("m1").mutable_placement();
  report.add_at_risk()->set_copies(4);
  report.mutable_at_risk(0)->set_database("main");
  EXPECT_THAT(Texts(), ElementsAre("!groups lack copies: group 0 of main has 4 of 6"));
  report.clear_at_risk();
  report.add_unobserved("main");
  EXPECT_THAT(Texts(), IsEmpty());
  report.clear_unobserved();
  EXPECT_THAT(Texts(), ElementsAre("all groups have six copies again"));
}

TEST_F(EventsTest, WhatIsRemovedLeavesTheBaseline) {
  const v1::EventBaseline before = baseline_;
  const VolumeId volume(Add("shop", DatabaseRecord::READY).volume());
  EXPECT_THAT(Texts(), ElementsAre("the database shop has the state ready", "!shop has no writer"));
  ASSERT_TRUE(BeginDrop(volume, &catalog).ok());
  FinishDrop(volume, &catalog);
  EXPECT_THAT(Texts(), ElementsAre("the database shop is removed"));
  EXPECT_TRUE(AreEqual(before, baseline_));
}

TEST_F(EventsTest, AFailedSnapshotIsRecordedOnce) {
  v1::ArchiveReport* const archive = ComputeNodeOn("m1").mutable_archive();
  archive->set_to("/archive");
  EXPECT_THAT(Texts(), ElementsAre("_catalog has its archive in /archive"));
  archive->set_snapshot_trouble("snapshot too old");
  EXPECT_THAT(Texts(),
              ElementsAre("!a snapshot of the archive of _catalog has failed: snapshot too old"));
  EXPECT_THAT(Texts(), IsEmpty());
}

TEST_F(EventsTest, AnEndedHoldIsRecordedOnce) {
  ComputeNodeOn("m1").add_ended_holds("the archive");
  EXPECT_THAT(Texts(),
              ElementsAre("!the disks had no room to keep the log of _catalog for the archive"));
  EXPECT_THAT(Texts(), IsEmpty());
  ComputeNodeOn("m1").clear_ended_holds();
  EXPECT_THAT(Texts(), IsEmpty());
}

}  // namespace
}  // namespace sextant::fleet::testing

// Between the catalog and placement: targets, drains, the report, and stalled nodes.
#include "agent/core/fleet_view.h"

#include "absl/strings/str_join.h"
#include "agent/core/decision_log.h"
#include "agent/core/drain.h"
#include "agent/core/fleet_testing.h"
#include "agent/core/placement_report.h"
#include "agent/core/scheduler.h"
#include "agent/core/targets.h"
#include "agent/placement/placement.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::fleet::testing {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr uint64_t kGibibyte = 1 << 30;

// Four machines with a disk of 100 GiB each. The catalog's only group has 10 GiB, on the first
// three.
class FleetViewTest : public ::testing::Test, protected Cluster {
 protected:
  FleetViewTest() : Cluster(4) {
    catalog.mutable_placement()->set_balances(false);
    v1::ComputeStatus& status = seen_.leaders[own().volume()].status;
    v1::PgProgress& pg = *status.add_pgs();
    pg.set_membership_epoch(7);
    pg.set_is_in_effect(true);
    for (MachineReport& each : reports) {
      for (ServerReport& node : *each.mutable_servers()) {
        node.set_disk_bytes(100 * kGibibyte);
        node.set_disk_free_bytes(80 * kGibibyte);
        v1::Usage& usage = seen_.usage[node.name()];
        if (each.name() == "m4") continue;
        AddMember(node.name(), each.zone());
        usage.add_volumes()->set_id(own().volume());
        usage.mutable_volumes(0)->add_segments()->set_bytes(10 * kGibibyte);
      }
    }
    Place();
  }

  DatabaseRecord& own() { return database(kCatalogDatabase); }
  v1::PgProgress& group() { return *seen_.leaders.at(own().volume()).status.mutable_pgs(0); }
  void AddMember(const std::string& node, const std::string& zone) {
    v1::MemberProgress& member = *group().add_members();
    member.set_node(node);
    member.set_zone(zone);
    member.set_slot(group().members_size() - 1);
    member.set_state("streaming");
  }
  void Silence(int slot) {
    group().mutable_members(slot)->set_state("down");
    seen_.usage.erase(group().members(slot).node());
  }

  // One step of a controller.
  v1::PlacementReport Place() {
    FleetView view = ViewOf(catalog, reports, seen_);
    placement_.Plan(PolicyOf(catalog), now_, &view.fleet);
    RecordTargets(view, &catalog);
    moves_ = placement::NextMoves(view.fleet, PolicyOf(catalog));
    return ReportOnPlacement(view, PolicyOf(catalog), moves_);
  }
  std::vector<std::string> Target() { return HoldersOf(own(), catalog, reports); }
  std::string ReasonOf(const std::string& node) {
    const v1::PlacementReport report = Place();
    return absl::StrJoin(FindNamed(report.nodes(), node)->reasons(), "; ");
  }

  Observations seen_;
  placement::Placement placement_;
  placement::Moves moves_;
  Instant now_;
};

TEST_F(FleetViewTest, AGroupIsTakenAsItIsFoundAndKeepsItsTargetWithoutAWriter) {
  EXPECT_THAT(Target(), ElementsAre("m1-a", "m1-b", "m2-a", "m2-b", "m3-a", "m3-b"));
  const Catalog before = catalog;
  const v1::PlacementReport report = Place();
  EXPECT_THAT(report.groups_by_copies(), ElementsAre(0, 0, 0, 0, 0, 0, 1));
  EXPECT_EQ(report.nodes(0).capacity_bytes(), 50 * kGibibyte);
  EXPECT_EQ(report.databases(0).bytes(), 10 * kGibibyte);
  seen_.leaders.clear();
  const v1::PlacementReport blind = Place();
  EXPECT_THAT(blind.unobserved(), ElementsAre(kCatalogDatabase));
  EXPECT_THAT(blind.groups_by_copies(), ::testing::Each(0));
  EXPECT_TRUE(AreEqual(catalog, before));
}

TEST_F(FleetViewTest, ASilentNodeIsReplacedWhenItsTimeIsUp) {
  Silence(0);
  EXPECT_THAT(ReasonOf("m1-a"), HasSubstr("is replaced after 10m"));
  now_ = now_ + absl::Minutes(10);
  EXPECT_EQ(Place().at_risk(0).copies(), 5u);
  EXPECT_THAT(catalog.leaving_nodes(), ElementsAre("m1-a"));
  ASSERT_EQ(moves_.begin.size(), 1u);
  EXPECT_EQ(moves_.begin[0].epoch, MembershipEpoch(7));
  EXPECT_EQ(moves_.begin[0].bytes, 10 * kGibibyte);
}

TEST_F(FleetViewTest, ASegmentThatItsNodeHasLostGoesToAnotherNodeOrIsRebuiltInPlace) {
  group().mutable_members(0)->set_state("lost");
  group().mutable_members(2)->set_state("lost");
  Place();
  EXPECT_THAT(Target(), ::testing::AllOf(Not(Contains("m1-a")), Contains("m2-a")));
  ASSERT_EQ(moves_.begin.size(), 1u);
  ASSERT_EQ(moves_.waiting.size(), 1u);
  EXPECT_EQ(moves_.begin[0].from, moves_.begin[0].to);
  EXPECT_NE(moves_.waiting[0].from, moves_.waiting[0].to);
}

TEST_F(FleetViewTest, ADrainIsAdvisedOnlyWhereItWouldBeAccepted) {
  Silence(0);
  Silence(2);
  EXPECT_THAT(ReasonOf("m1-a"), HasSubstr("node drain m1-a"));
  EXPECT_THAT(ReasonOf("m2-a"), HasSubstr("needs another machine"));
}

TEST_F(FleetViewTest, AMemberThatTheCatalogLacksIsReplacedAtOnce) {
  group().mutable_members(0)->set_node("gone");
  group().mutable_members(0)->set_state("down");
  Place();
  ASSERT_EQ(moves_.begin.size(), 1u);
  EXPECT_EQ(moves_.begin[0].cause, placement::Cause::kRepair);
}

TEST_F(FleetViewTest, AnOperatorsMoveIsUndoneUnlessItIsRecordedOrHeld) {
  AddMember("m4-a", "az1");
  v1::ChangeProgress& change = *group().add_changes();
  change.set_from("m1-a");
  change.set_to("m4-a");
  Place();
  EXPECT_EQ(moves_.undo.size(), 1u);
  change.set_is_held(true);
  EXPECT_THAT(ReasonOf("m1-a"), HasSubstr("an operator holds"));
  EXPECT_TRUE(moves_.undo.empty() && moves_.begin.empty());
  change.set_is_held(false);
  ASSERT_TRUE(RecordMove(kCatalogDatabase, 0, "m1-a", "m4-a", &catalog).ok());
  EXPECT_EQ(Place().moves_under_way(), 1u);
  EXPECT_TRUE(moves_.undo.empty() && moves_.waiting.empty());
  EXPECT_EQ(catalog.copysets_size(), 1);
}

TEST_F(FleetViewTest, ACopyIsAsFarAsItsNodeSaysWhateverItsSize) {
  AddMember("m4-a", "az1");
  v1::ChangeProgress& change = *group().add_changes();
  change.set_from("m1-a");
  change.set_to("m4-a");
  change.set_is_held(true);
  v1::Usage::Volume& volume = *seen_.usage["m4-a"].add_volumes();
  volume.set_id(own().volume());
  volume.add_segments()->set_bytes(9 * kGibibyte);
  EXPECT_EQ(Place().moves(0).copied_bytes(), 9 * kGibibyte) << "a node of release 0.7.0";
  volume.mutable_segments(0)->set_copied_share(0.5);
  EXPECT_EQ(Place().moves(0).copied_bytes(), 5 * kGibibyte);
}

TEST_F(FleetViewTest, EveryRepairAndEveryUndoneMoveHasItsReason) {
  DecisionLog log;
  const auto step = [&] {
    FleetView view = ViewOf(catalog, reports, seen_);
    placement_.Plan(PolicyOf(catalog), now_, &view.fleet);
    RecordTargets(view, &catalog);
    const placement::Moves moves = placement::NextMoves(view.fleet, PolicyOf(catalog));
    log.Observed(view, moves.under_way, now_);
    for (const placement::Move& move : moves.begin) log.Requested(view, move, now_);
    for (const placement::Move& move : moves.undo) log.Requested(view, move, now_);
    return log.Recent(now_);
  };
  group().mutable_members(2)->set_state("lost");
  EXPECT_THAT(
      step(),
      ElementsAre(
          "the segment of group 0 of _catalog on m2-a is being rebuilt: its node has lost it"));
  const v1::PgProgress at_rest = group();
  AddMember("m2-a", "az2");
  group().mutable_members(6)->set_state("behind");
  v1::ChangeProgress& change = *group().add_changes();
  change.set_from("m2-a");
  change.set_to("m2-a");
  change.set_from_slot(2);
  const v1::PgProgress copying = group();
  for (int hours = 0; hours < 2; ++hours) {
    now_ = now_ + absl::Hours(1);
    EXPECT_THAT(step(), ::testing::IsEmpty()) << "a copy that advances is left alone";
  }
  group() = at_rest;
  EXPECT_THAT(step(), Contains(HasSubstr("is undone: its writer or an operator")));

  group() = copying;
  group().mutable_members(6)->set_state("stalled");
  step();
  now_ = now_ + absl::Minutes(1);
  EXPECT_THAT(step(),
              ElementsAre("the move of group 0 of _catalog from m2-a to m2-a is undone: the "
                          "new node does not answer, or its copy makes no progress"));
}

TEST_F(FleetViewTest, AReportWithAnImpossibleChangeCountsAsNoAnswer) {
  AddMember("m4-a", "az1");
  const auto place_with_changes_from = [&](const std::vector<std::string>& nodes) {
    group().clear_changes();
    for (const std::string& from : nodes) {
      v1::ChangeProgress& change = *group().add_changes();
      change.set_from(from);
      change.set_to("m4-a");
    }
    return Place();
  };
  const auto is_dropped = ElementsAre(kCatalogDatabase);
  EXPECT_THAT(place_with_changes_from({"m4-b"}).unobserved(), is_dropped) << "no member";
  EXPECT_THAT(place_with_changes_from({"m2-a"}).unobserved(), is_dropped) << "another zone";
  EXPECT_THAT(place_with_changes_from({"m1-a", "m1-a"}).unobserved(), is_dropped) << "leaves twice";
  EXPECT_THAT(place_with_changes_from({"m1-a", "m1-b"}).unobserved(), is_dropped) << "joins twice";
  EXPECT_THAT(place_with_changes_from({"m1-a"}).unobserved(), ElementsAre());

  // A node may replace itself.
  group().mutable_members(6)->set_node("m1-a");
  group().mutable_changes(0)->set_to("m1-a");
  EXPECT_THAT(Place().unobserved(), ElementsAre());
}

TEST_F(FleetViewTest, ADrainIsRefusedWithoutNodesOrSpace) {
  const Catalog before = catalog;
  const auto refusal = [&](const DrainNames& names) {
    return std::string(BeginDrain(names, reports, seen_, &catalog).message());
  };
  EXPECT_THAT(refusal({"m9"}), HasSubstr("no machine or storage node m9"));
  EXPECT_THAT(refusal({"m2-a"}), HasSubstr("zone az2 must keep two storage nodes"));
  EXPECT_THAT(refusal({"m1", "m4-b"}), HasSubstr("would keep 1"));
  for (ServerReport& node : *machine("m4").mutable_servers()) {
    node.set_disk_free_bytes(20 * kGibibyte);
  }
  EXPECT_THAT(refusal({"m1"}), HasSubstr("lack the free space for 20 GiB"));
  EXPECT_TRUE(AreEqual(catalog, before));
}

TEST_F(FleetViewTest, ADrainEndsOnlyWhenItsEndIsObserved) {
  const auto state = [&] { return CheckDrained({"m1-a"}, catalog, reports, seen_); };
  ASSERT_TRUE(BeginDrain({"m1-a"}, reports, seen_, &catalog).ok());
  Silence(2);
  EXPECT_THAT(ReasonOf("m1-a"), HasSubstr("another copy is missing"));
  EXPECT_THAT(Target(), Not(Contains("m1-a")));
  EXPECT_EQ(state().message(), "1 segment is left");
  group().mutable_members(0)->set_node("m4-a");
  group().set_is_in_effect(false);
  EXPECT_TRUE(absl::IsUnavailable(state()));
  group().set_is_in_effect(true);
  EXPECT_TRUE(state().ok());
  seen_.leaders.clear();
  EXPECT_TRUE(absl::IsUnavailable(state()));
  ASSERT_TRUE(UndoDrain({"m1"}, &catalog).ok());
  EXPECT_TRUE(absl::IsAborted(state()));
}

TEST_F(FleetViewTest, ARequestForAMoveIsRecordedBeforeADrainOrRefusedAfterIt) {
  ASSERT_TRUE(RecordMoveRequest(7, "m4-a", &catalog).ok());
  ASSERT_TRUE(RecordMoveRequest(7, "m4-a", &catalog).ok());
  ASSERT_TRUE(BeginDrain({"m4"}, reports, seen_, &catalog).ok());
  EXPECT_THAT(MoveRequestsTo({"m4-a", "m4-b"}, catalog), ElementsAre(7));
  EXPECT_THAT(MoveRequestsTo({"m4-b"}, catalog), ElementsAre());
  for (const uint64_t id : {7, 8}) {
    EXPECT_THAT(std::string(RecordMoveRequest(id, "m4-a", &catalog).message()),
                HasSubstr("drain --undo m4`"));
  }
  EraseMoveRequest(7, &catalog);
  EXPECT_TRUE(catalog.move_requests().empty());
}

TEST_F(FleetViewTest, ADrainedMachineKeepsItsComputeNodesUntilOthersServeAndLead) {
  own().set_state(DatabaseRecord::READY);
  const auto start = [&] {
    StartComputeNodes();
    for (const PlacedServer& node : ComputeNodesOf(own(), reports)) {
      ServerReport& server =
          *FindNamed(*machine(node.machine->name()).mutable_servers(), node.server->name());
      server.set_could_lead(true);
    }
  };
  start();
  const std::string drained = MachinesOf(kCatalogDatabase).front();
  ASSERT_TRUE(BeginDrain({drained}, reports, seen_, &catalog).ok());
  Schedule(reports, &catalog);
  Schedule(reports, &catalog);
  EXPECT_EQ(MachinesOf(kCatalogDatabase).size(), 4u);
  EXPECT_TRUE(DutiesOf(catalog, reports).relieve.empty());

  start();
  ServerReport& writer = *machine(drained).mutable_servers(2);
  writer.set_role("writer");
  writer.set_is_open(true);
  Schedule(reports, &catalog);
  EXPECT_THAT(MachinesOf(kCatalogDatabase), Contains(drained));
  const Duties duties = DutiesOf(catalog, reports);
  ASSERT_EQ(duties.relieve.size(), 1u);
  EXPECT_NE(duties.relieve[0].name(), writer.name());

  start();
  Schedule(reports, &catalog);
  EXPECT_THAT(MachinesOf(kCatalogDatabase),
              ::testing::AllOf(::testing::SizeIs(3), Not(Contains(drained))));
}

TEST_F(FleetViewTest, AMemberWithAFullDiskIsReplacedNoLaterThanADeadOne) {
  for (ServerReport& node : *machine("m1").mutable_servers()) node.set_disk_free_bytes(0);
  for (const int slot : {0, 1}) group().mutable_members(slot)->set_state("no-space");
  for (const Instant end = now_ + PolicyOf(catalog).replace_after; now_ < end;) {
    now_ = now_ + absl::Seconds(10);
    Place();
  }
  EXPECT_THAT(Target(), Not(Contains("m1-a")));
  EXPECT_THAT(Target(), Not(Contains("m1-b")));
}

TEST_F(FleetViewTest, AStalledNodeIsNoCopyAndIsReplacedThoughItAnswers) {
  group().mutable_members(0)->set_state("stalled");
  EXPECT_THAT(Place().groups_by_copies(), ElementsAre(0, 0, 0, 0, 0, 1, 0));
  EXPECT_THAT(Target(), Contains("m1-a"));
  for (const Instant end = now_ + 2 * PolicyOf(catalog).replace_after; now_ < end;) {
    now_ = now_ + absl::Seconds(1);
    Place();
  }
  EXPECT_THAT(Target(), Not(Contains("m1-a")));
}

}  // namespace
}  // namespace sextant::fleet::testing

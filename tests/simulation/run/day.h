// Day: one seed. Morning (founding), day (faults), evening (faults end, liveness, the last look).
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/check/check_suite.h"
#include "tests/simulation/clients/clients.h"
#include "tests/simulation/clients/reader_clients.h"
#include "tests/simulation/compute/compute_host.h"
#include "tests/simulation/compute/reader_host.h"
#include "tests/simulation/edge/edge_site.h"
#include "tests/simulation/faults/injector.h"
#include "tests/simulation/faults/plan.h"
#include "tests/simulation/network/network.h"
#include "tests/simulation/network/streams.h"
#include "tests/simulation/placement/sim_fleet.h"
#include "tests/simulation/records/record_clients.h"
#include "tests/simulation/regions/second_region.h"
#include "tests/simulation/run/last_look.h"
#include "tests/simulation/run/runner.h"
#include "tests/simulation/sql/sql_clients.h"
#include "tests/simulation/storage/storage_host.h"

namespace sextant::simulation {

class Day {
 public:
  Day(uint64_t seed, bool is_verbose, const RunOptions& options);

  // Whole; the report says what came of it. `repairs`: three members are lost before the evening.
  Report Run(bool repairs);

 private:
  static constexpr absl::Duration kPatience = absl::Seconds(20);  // simulated

  // --- building (day.cc)
  void BuildNodes();
  void BuildComputes();
  void BuildSqlClients();
  void PlanLinks(size_t processes);
  void SeparateZones();
  void Morning();
  // Every process ends: its shells are taken down.
  void Night();
  void LoseThreeAndRepair();
  // --- the end (evening.cc)
  void Evening();
  void EndFaults();
  void FinishRecordLogs();
  // With placement: until the controllers find nothing more to do. They then stop.
  void AwaitTargets();
  void Drill();
  void Settle();
  void TellWhoLacks();
  void CheckQuiet();
  // What all disks hold with what was written.
  void Compare();
  // --- faults that nothing reports (stalls.cc)
  void DrillStalls();
  void RestartReaders();
  void AwaitProgress(std::string_view after);
  void SilenceStreams(const std::vector<NodeNo>& members);
  void HangDisks(const std::vector<NodeNo>& hung);
  void CheckHangIsShown(const std::vector<NodeNo>& hung, const compute::WriterProgress& earlier,
                        const compute::WriterProgress& now);
  void SwallowRedo();
  // --- one fault that lasts (lasting_faults.cc)
  void DrillLastingFault();
  std::map<std::string, uint64_t> CommitsByKindOfClient() const;
  // Runs until every kind of client has committed after `has_happened`. False if a rule is broken.
  bool KeepCommitting(std::string_view when, const std::function<bool()>& has_happened);
  void OutlastDisks(NodeNo struck);
  void CutOffWriter(const std::string& zone);
  void CutOffZone(const std::string& zone, ProcessId writer);
  // --- an edge (edge.cc)
  void BuildEdge();
  // Its clients are served, by the regions that suit.
  void CheckEdge(const std::string& writing);
  // --- the second region is to write (promotion.cc)
  void Promote();
  void HandOver(ComputeHost* writer);
  void AwaitPermission();
  void CompareRegions();
  // Runs until `is_done`, which must come within `limit` of simulated time: a liveness rule.
  bool Await(std::string_view rule, absl::Duration limit, const std::function<bool()>& is_done);
  // Whatever comes of it.
  bool RunUntil(absl::Duration limit, const std::function<bool()>& is_done);
  // Starts the evening's writer where it ended or was fenced, as whoever watches it does.
  void KeepWriter();
  ComputeHost* OpenHost() const;
  bool IsLost(PgId pg, quorum::Slot slot) const;
  bool HasLostMember(NodeNo node) const;
  bool IsSpared(const std::vector<NodeNo>& stopped, size_t count, NodeNo next, int members) const;
  void StopNode(NodeNo node);
  void StartNode(NodeNo node);
  // Of every group, by the newest memberships of the open writer, but for those that are lost.
  std::vector<MemberAt> HealthyMembers() const;
  bool IsMember(NodeNo node) const;
  // Changes that somebody holds are let go or undone; lost members are replaced, or are not.
  void ConcludeChanges();
  bool AreMembersWhole() const;
  bool DoReadersShowAll() const;
  bool IsVolumeWhole() const;
  void TellOfMembers();

  Sim sim_;
  Plan plan_;
  StoragePlan storage_without_leases_;
  History history_;
  EndpointChecker endpoints_;
  mutable CheckSuite checks_;
  Network network_;
  Streams streams_;
  StorageHosts nodes_;
  std::unique_ptr<SimFleet> fleet_;  // in runs with placement
  std::vector<std::unique_ptr<ComputeHost>> computes_;
  ComputeHost* keeper_ = nullptr;  // the one that writes in the evening
  std::vector<std::unique_ptr<ReaderHost>> readers_;
  std::unique_ptr<Clients> clients_;
  std::unique_ptr<ReaderClients> reader_clients_;
  std::unique_ptr<SqlClients> sql_clients_;                     // on days with SQL
  std::vector<std::unique_ptr<RecordClients>> record_clients_;  // by log
  std::unique_ptr<Injector> injector_;
  std::unique_ptr<SecondRegion> second_;   // on days with two
  std::unique_ptr<Clients> late_clients_;  // of both
  std::unique_ptr<EdgeSite> edge_;         // on some of those days
};

}  // namespace sextant::simulation

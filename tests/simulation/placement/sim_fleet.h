// SimFleet: what a run with placement adds: the catalog, two controllers, the fleet files of the
// compute nodes, and the events of a fleet (fleet_events.cc).
#pragma once

#include <deque>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/check/check_suite.h"
#include "tests/simulation/faults/injector.h"
#include "tests/simulation/placement/catalog.h"
#include "tests/simulation/placement/controller_host.h"
#include "tests/simulation/placement/fleet_file_source.h"

namespace sextant::simulation {

class SimFleet {
 public:
  struct World {
    Sim* sim;
    Network* network;
    const Plan* plan;
    CheckSuite* checks;
    const StorageHosts* nodes;
  };
  // Switches off the machines that join later.
  explicit SimFleet(const World& world);

  // --- building
  // For one more compute node. It lasts as long as this object.
  const FleetListing* AddFile();
  // Returns their processes, and the catalog's.
  std::vector<ProcessId> AddControllers(std::vector<ComputeHost*> computes);

  // --- the phases of a run
  // The volume has been founded. Events go on until the injector stops.
  void Start(Injector* injector);
  // All machines have joined and the living are on, but the catalog is down. The fleet files list
  // all nodes, and keep the holders that they have.
  void EndFaults();
  void StartCatalog();
  void StopControllers();

  // --- for the end. What is not yet as it should be; empty: nothing.
  // Groups lie on their targets, drained nodes are removed, and the controllers have been idle for
  // longer than they wait for anything.
  std::string WhatIsUnsettled() const;
  std::string DescribeStray() const;

 private:
  StorageHost& host(NodeNo node) const { return *(*world_.nodes)[node]; }
  std::vector<NodeNo> NodesOfMachine(NodeNo node) const;
  std::string WhatIsMisplaced(PgId pg) const;

  // --- fleet files
  FleetListing CurrentListing();
  void RefreshFiles();

  // --- the operator (fleet_events.cc)
  void StartEvents();
  void Join(NodeNo node);
  void JoinSome();
  void Drain();
  void Undrain();
  void Remove(const DrainedReport& report);
  // Whether the zone of `leaving` keeps two nodes that are neither dead nor drained.
  bool KeepsTwo(const std::vector<NodeNo>& leaving) const;
  // --- faults (fleet_events.cc)
  void KillForGood();
  void BeginZoneOutage();
  void EndOutageOf(NodeNo node);
  void KillController();
  void PauseController();
  void BeginCatalogOutage();
  void WatchGroupZero();
  void FailOver();
  NodeNo DrawNode() { return static_cast<NodeNo>(sim_.rng.Below(plan_.nodes.size())); }

  Sim& sim_;
  const World world_;
  const FleetPlan& plan_;
  DurableIndex& index_;
  Injector* injector_ = nullptr;
  std::vector<ComputeHost*> computes_;
  CatalogHost catalog_;
  std::vector<std::unique_ptr<ControllerHost>> controllers_;
  std::deque<FleetListing> files_;
  std::set<NodeNo> to_join_;
  std::set<NodeNo> gone_;  // dead or removed
  std::set<NodeNo> in_outage_;
  std::set<NodeNo> seen_with_segments_;  // when they last answered
  quorum::SlotSet base_of_group_zero_;
  bool is_calm_ = false;
};

}  // namespace sextant::simulation

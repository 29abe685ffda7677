// ControllerHost: a simulated controller. The product's own placement decides; this class is its
// process, in the place of the one in agent.
//
// A round asks a writer for its groups, reads the catalog, plans, commits the plan, and requests
// the moves. Any time may pass between these steps, and before a request arrives.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "agent/placement/moves.h"
#include "agent/placement/placement.h"
#include "tests/simulation/check/placement_checker.h"
#include "tests/simulation/faults/plan.h"
#include "tests/simulation/placement/catalog.h"

namespace sextant::simulation {

// A controller's word that no group counts on a node.
struct DrainedReport {
  NodeNo node = 0;
  uint64_t catalog_version = 0;  // that was known before the survey
  PlacementChecker::Truth truth;
};

class ControllerHost {
 public:
  struct World {
    Sim* sim;
    Network* network;
    const Plan* plan;
    PlacementChecker* checker;
    CatalogHost* catalog;
    const StorageHosts* nodes;
    std::vector<ComputeHost*> computes;
    std::function<void(const DrainedReport&)> on_drained;
  };
  ControllerHost(World world, int number);

  void Start();
  void Kill() { sim_.loop.Kill(process_); }
  bool is_up() const { return sim_.loop.IsUp(process_); }
  ProcessId process() const { return process_; }

  // No more stalls, and no more late or repeated requests.
  void Calm() { is_calm_ = true; }
  // Since when each round has seen all groups, and found nothing to decide or move.
  std::optional<Instant> idle_since() const { return idle_since_; }

 private:
  struct Survey {
    compute::WriterProgress progress;
    PlacementChecker::Truth truth;
  };
  struct Round {
    uint64_t version_before = 0;  // of the catalog, as known before the survey
    std::set<NodeNo> heard;
    ComputeHost* writer = nullptr;
    std::optional<Survey> survey;
    CatalogRow catalog;
    placement::Fleet seen, planned;
    placement::Moves moves;
  };
  using RoundRef = std::shared_ptr<Round>;

  // --- the steps of a round
  void Observe(const RoundRef& round);
  void ReadCatalog(const RoundRef& round);
  void Decide(const RoundRef& round);
  void Act(const RoundRef& round);
  void Then(void (ControllerHost::*step)(const RoundRef&), const RoundRef& round);
  void BeginNextRound();

  bool Hears(ProcessId process) const;
  ComputeHost* FindWriter() const;
  absl::Duration DrawDelay(uint64_t one_in);
  void CountSituations(const Round& round);
  // --- requests
  void Send(const RoundRef& round, const placement::Move& move, bool is_undo);
  // At the writer.
  void Serve(const RoundRef& round, const placement::Move& move, bool is_undo);

  Sim& sim_;
  const World world_;
  const FleetPlan& plan_;
  const int number_;
  const ProcessId process_;
  bool is_calm_ = false;
  // --- the process's memory
  placement::Placement placement_;
  uint64_t known_version_ = 0;
  std::optional<Instant> idle_since_;
};

}  // namespace sextant::simulation

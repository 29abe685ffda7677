// Placer: the driver of placement, and a part of the controller. It acts only while the catalog's
// writer runs on its machine, and commits the targets before it asks writers for moves.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/client/survey.h"
#include "agent/core/decision_log.h"
#include "agent/placement/pace.h"
#include "agent/placement/placement.h"
#include "agent/server/exchanger.h"
#include "agent/server/own_catalog.h"
#include "common/run/periodic_task.h"

namespace sextant::fleet {

class Placer {
 public:
  explicit Placer(Exchanger* exchanger) : exchanger_(*exchanger), catalog_(exchanger) {}

  void Start();
  void Stop() { task_.Stop(); }

  // Of its last step. Nothing if that has not read the catalog, or was long ago.
  std::optional<v1::PlacementReport> report() const;

 private:
  // What it keeps only while it is the controller.
  struct Term {
    Survey survey;
    Instant next_survey;
    std::set<uint64_t> changing;  // volumes whose writers are asked at every step
    placement::Placement placement;
    placement::Pace pace;
    DecisionLog decisions;
  };

  absl::Duration Step();
  void Observe(const FleetState& state);
  absl::StatusOr<absl::Duration> Place(FleetState state);
  // The moves that have begun are under way afterwards. Returns what went wrong, for people.
  std::vector<std::string> Request(const FleetView& view, placement::Moves* moves);
  void SetReport(std::optional<v1::PlacementReport> report);

  Exchanger& exchanger_;
  OwnCatalog catalog_;          // of the task
  std::unique_ptr<Term> term_;  // likewise
  mutable std::mutex mutex_;    // of the report
  std::optional<v1::PlacementReport> report_;
  Instant reported_at_;
  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace sextant::fleet

// Controller: the driver of the scheduler. Every agent has one, and it acts only while the
// catalog's writer runs on its machine. It commits each decision before it carries it out.
//
// Before there is a catalog, it takes its machine's part in carrying out the plan.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>

#include "absl/status/status.h"
#include "agent/core/writer_watch.h"
#include "agent/server/branch_upkeep.h"
#include "agent/server/exchanger.h"
#include "agent/server/own_catalog.h"
#include "common/run/periodic_task.h"

namespace sextant::fleet {

class Controller {
 public:
  // `on_created` is called when created_volume() has changed.
  Controller(Exchanger* exchanger, std::function<void()> on_created);

  void Start();
  void Stop() { task_.Stop(); }
  void WakeNow() { task_.WakeNow(); }

  // The volume of a plan whose segments all exist; 0: none.
  uint64_t created_volume() const { return created_volume_; }
  // Why its last step failed.
  absl::Status trouble() const;

 private:
  absl::Duration Step();
  void ReplaceUnwatchedWriters(const FleetState& state, bool controls);
  absl::Status CarryOutPlan(const FleetState& state);
  absl::Status Control(FleetState state);
  absl::Status Erase(VolumeId volume, FleetState* state);

  Exchanger& exchanger_;
  const std::function<void()> on_created_;
  std::atomic<uint64_t> created_volume_ = 0;
  OwnCatalog catalog_;  // of the task
  WriterWatch writers_;
  HoldSweeper branch_holds_;
  mutable std::mutex mutex_;  // of trouble_
  absl::Status trouble_;
  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace sextant::fleet

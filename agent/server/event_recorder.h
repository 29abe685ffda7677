// EventRecorder: a part of the controller. Each second, it stores the cluster's new events in the
// catalog (core/events.h).
#pragma once

#include <mutex>
#include <vector>

#include "absl/status/status.h"
#include "agent/core/events.h"
#include "agent/server/exchanger.h"
#include "agent/server/own_catalog.h"
#include "common/run/periodic_task.h"

namespace sextant::fleet {

class EventRecorder {
 public:
  explicit EventRecorder(Exchanger* exchanger) : exchanger_(*exchanger), catalog_(exchanger) {}

  void Start();
  void Stop() { task_.Stop(); }

  // Adds the newest events to the machine's report, from which the consoles get them. A former
  // controller does so until another one is heard.
  void AddNewest(MachineReport* own) const;

 private:
  absl::Duration Step();
  absl::Status Record(const FleetState& state);
  void SetNewest(std::vector<FleetEvent> events);

  Exchanger& exchanger_;
  OwnCatalog catalog_;        // of the task
  bool is_current_ = false;   // likewise: the last step has succeeded
  mutable std::mutex mutex_;  // of newest_
  std::vector<FleetEvent> newest_;
  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace sextant::fleet

// ArchiveKeeper: the part of the controller that archives the catalog, and gives new databases the
// cluster's archive setting. It has a thread of its own, because a target may hang.
#pragma once

#include <cstdint>
#include <mutex>

#include "absl/status/statusor.h"
#include "agent/client/held_lock.h"
#include "agent/core/reports.h"
#include "agent/server/exchanger.h"
#include "agent/server/own_catalog.h"
#include "common/run/periodic_task.h"

namespace sextant::fleet {

class ArchiveKeeper {
 public:
  explicit ArchiveKeeper(Exchanger* exchanger) : exchanger_(*exchanger), catalog_(exchanger) {}

  void Start();
  void Stop() { task_.Stop(); }

  // Adds what it has lately confirmed, and why it fails.
  void AddTo(MachineReport* report) const;

 private:
  absl::Duration Step();
  absl::Status StoreCatalog(FleetState* state);
  absl::Status ArchiveNewDatabases(const FleetState& state);
  absl::Status GiveSetting(const ServerReport& writer, FleetState state);

  Exchanger& exchanger_;
  // Of the task.
  OwnCatalog catalog_;
  Catalog stored_;  // the part that the target had at the last check
  Instant next_check_ = Instant::Min();
  LockWatch commands_;

  mutable std::mutex mutex_;  // of what follows
  uint64_t version_ = 0;
  Instant confirmed_at_;
  absl::Status trouble_;
  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace sextant::fleet

// Holds: the servers of a plan that their agent does not start, because the operator has stopped
// them, their disk is not mounted, or the machine is changing its zone.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <mutex>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "agent/server/machine_folder.h"
#include "agent/server/server_plan.h"

namespace sextant::fleet {

class Holds {
 public:
  Holds(const MachineSetup* setup, MachineFolder* folder) : setup_(*setup), folder_(*folder) {}

  // Marks those servers, with the reason. Once no storage node runs, it gives the folder the zone
  // that the catalog has for it.
  absl::Status Apply(const MachineNow& now, ServerPlan* plan);
  // NOT_FOUND: `own` has no such server.
  absl::Status SetRunning(const v1::SetRunningRequest& request, const MachineReport& own);

 private:
  absl::Status CheckStorageNode(const std::string& name, const MachineRecord& record);

  const MachineSetup& setup_;
  MachineFolder& folder_;
  std::mutex mutex_;                    // of what follows
  std::set<std::string> without_disk_;  // until the catalog has recorded that
};

}  // namespace sextant::fleet

// What the controller does for branches: it drops those that have expired, and releases the parents
// of those that are gone. All of it calls compute nodes, and blocks.
#pragma once

#include <vector>

#include "agent/client/held_lock.h"
#include "agent/core/catalog.h"
#include "agent/server/own_catalog.h"

namespace sextant::fleet {

// Leaves out a branch that another one still needs.
std::vector<VolumeId> FindExpiredBranches(const FleetState& state);

// Does nothing for another database. If the parent does not answer, HoldSweeper releases it later.
void ReleaseParentOf(const DatabaseRecord& database, const FleetState& state);

// Releases the holds for which the catalog has no branch, such as that of a killed `branch create`.
class HoldSweeper {
 public:
  absl::Status Step(OwnCatalog* catalog, FleetState* state);

 private:
  Instant next_sweep_ = Instant::Min();
  LockWatch commands_;
};

}  // namespace sextant::fleet

// What the controller does for branches: it drops those that have expired, and releases the parents
// of those that are dropped. Both functions call compute nodes, and block.
#pragma once

#include <vector>

#include "agent/core/catalog.h"

namespace sextant::fleet {

// Leaves out a branch that another one still needs.
std::vector<VolumeId> FindExpiredBranches(const FleetState& state);

// Does nothing for another database. If the parent does not answer, the next `branch create` there
// releases it.
void ReleaseParentOf(const DatabaseRecord& database, const FleetState& state);

}  // namespace sextant::fleet

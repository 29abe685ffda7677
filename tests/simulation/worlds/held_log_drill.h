// A drill in which a hold keeps log that others need as room.
// Rule W4: a commit, a copy or a smaller disk gets the room of held log within 15 s.
// Rule W5: no hold ends in vain, and that of the archive or a branch ends only for commits.
#pragma once

#include "tests/simulation/worlds/world_cluster.h"

namespace sextant::simulation {

// The cluster is healthy, and has no spares.
void DrillHeldLog(Sim* sim, WorldCluster* cluster);

}  // namespace sextant::simulation

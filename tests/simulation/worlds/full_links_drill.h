// A drill in which the load fills links of limited bandwidth, without any fault.
// Rule W6: commits go on, the writer keeps its role, and no member is stalled or loses its stream.
#pragma once

#include "tests/simulation/worlds/world_cluster.h"

namespace sextant::simulation {

// The cluster is healthy, and its load fills links.
void DrillFullLinks(Sim* sim, WorldCluster* cluster);

}  // namespace sextant::simulation

// The second phase of a run: without new faults, the cluster must come to rest and stay available.
#pragma once

#include "tests/simulation/fleet/commands.h"
#include "tests/simulation/fleet/world.h"

namespace sextant::fleet::model {

// The operator does only what the manual asks for: starts machines, finishes `init`, recovers a
// lost catalog, adopts unknown volumes and drops lost ones. Failures go to the checker.
void RunFinalPhase(World* world, Commands* commands);

}  // namespace sextant::fleet::model

// A drill in which a busy volume and two quiet ones share short disks, each with a hold of its own.
// Rule W4: the volumes go on committing.
// Rule W5: an ended hold frees more than the protected log, and no cheaper loss would have
// sufficed.
#pragma once

#include "tests/simulation/engine/sim.h"

namespace sextant::simulation {

// The checkers of the other rules know one volume, so it takes a simulation in which nothing runs.
void DrillSharedDisks(Sim* sim);

}  // namespace sextant::simulation

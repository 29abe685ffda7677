// The first phase of a run: the operator sets the cluster up and uses it, under random faults.
#pragma once

#include "tests/simulation/fleet/commands.h"
#include "tests/simulation/fleet/world.h"

namespace sextant::fleet::model {

// Returns when the network is whole again. Machines may be without power.
void RunWithFaults(World* world, Commands* commands);

// Starts a second machine with the name of `original`, and returns it.
Host* StartTwin(World* world, const Host& original);

}  // namespace sextant::fleet::model

// The model of an agent's controller. Each of its requests may arrive long after the agent has been
// killed or replaced.
#pragma once

#include <memory>

#include "tests/simulation/fleet/world.h"

namespace sextant::fleet::model {

using SharedState = std::shared_ptr<const FleetState>;

// One step, with what the agent knows.
void Control(World* world, Host* host, const SharedState& state);

}  // namespace sextant::fleet::model

// The model of an agent. It makes the calls to agent/core that agent/server makes, once a
// second.
#pragma once

#include <optional>

#include "tests/simulation/fleet/world.h"

namespace sextant::fleet::model {

// Gives the machine power, and starts its agent from its folder unless it runs.
void StartAgent(World* world, Host* host);
// Its servers keep running.
void KillAgent(World* world, Host* host);
void CutPower(World* world, Host* host);

// The agent that answers there; null if there is none.
Host* ReachAgent(World* world, int side, std::string_view address);

// See AgentService. Nothing: the agent refuses.
std::optional<FleetState> AnswerExchange(World* world, Host* host, const FleetState& heard);
std::optional<Catalog> AnswerOffer(World* world, Host* host, const Catalog& plan);

}  // namespace sextant::fleet::model

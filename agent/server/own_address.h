// The address at which other machines reach this one.
#pragma once

#include <optional>
#include <string>

#include "agent/server/agent_flags.h"
#include "sextant/v1/fleet.pb.h"

namespace sextant::fleet {

inline bool IsWildcard(const std::string& host) { return host == "0.0.0.0" || host == "::"; }

// A host. `known` is what the agent has saved or heard, with itself as the sender. The names of
// --join are looked up only if its last address leads to none of those machines, and that may
// block. Nothing while there is no route to either.
std::optional<std::string> FindOwnHost(const AgentFlags& flags, const v1::FleetState& known);

}  // namespace sextant::fleet

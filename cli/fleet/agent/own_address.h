// The address at which other machines reach this one.
#pragma once

#include <optional>
#include <string>

#include "cli/fleet/agent/agent_flags.h"

namespace sextant::fleet {

inline bool IsWildcard(const std::string& host) { return host == "0.0.0.0" || host == "::"; }

// A host. Nothing while no name of --join is known or has a route. It may block.
std::optional<std::string> FindOwnHost(const AgentFlags& flags);

}  // namespace sextant::fleet

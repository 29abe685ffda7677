// The machines of a cluster of agents and their servers, as text and as JSON. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "agent/core/catalog.h"

namespace sextant::cli {

// A line for each machine, and then what needs attention.
std::string DrawMachines(const fleet::FleetState& state);
// The same, with a line for each server too.
std::string DrawMachinesAndServers(const fleet::FleetState& state);
nlohmann::ordered_json MachinesJson(const fleet::FleetState& state);

}  // namespace sextant::cli

// The databases and the events of a cluster of agents, as its console and `sextant cluster events`
// show them. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "agent/core/catalog.h"

namespace sextant::cli {

// `machines`, `databases` and `events`, as far as the agent with this state knows them.
nlohmann::ordered_json OverviewJson(const fleet::FleetState& state);

std::string DrawEvents(const std::vector<v1::FleetEvent>& events);
nlohmann::ordered_json EventsJson(const std::vector<v1::FleetEvent>& events);

}  // namespace sextant::cli

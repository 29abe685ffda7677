// The result of `sextant fleet simulate`, as text and as JSON. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "agent/placement/simulation.h"

namespace sextant::cli {

std::string DrawSimulatedFleet(const placement::Scenario& scenario,
                               const placement::Outcome& outcome);
nlohmann::ordered_json SimulatedFleetJson(const placement::Scenario& scenario,
                                          const placement::Outcome& outcome);

}  // namespace sextant::cli

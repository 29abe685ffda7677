// Scenarios with two regions of one database. Internal to scenario/.
#pragma once

#include <vector>

#include "cli/fault/scenario/scenario.h"

namespace sextant::fault {

std::vector<Scenario> RegionScenarios();

}  // namespace sextant::fault

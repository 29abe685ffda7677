// Scenarios of disks that fail, fill up, limp, lose power, or lie. Internal to scenario/.
#pragma once

#include <vector>

#include "cli/fault/scenario/scenario.h"

namespace sextant::fault {

std::vector<Scenario> DiskScenarios();

}  // namespace sextant::fault

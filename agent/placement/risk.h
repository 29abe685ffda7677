// How likely failures at random are to take a quorum from some group. Core.
#pragma once

#include <set>

#include "agent/placement/fleet.h"

namespace sextant::placement {

// Each field is the probability that some group loses its write or read quorum, given that the
// named number of nodes fails at once. The cases are counted, not sampled.
struct Risk {
  double write_by_three = 0;
  double read_by_four = 0;
  double read_by_zone_and_two = 0;
};

// Only the nodes that are not leaving count.
Risk RiskOf(const Fleet& fleet, const std::set<Copyset>& copysets);

}  // namespace sextant::placement

// How likely failures at random are to take a quorum from some group. Core.
#pragma once

#include <set>

#include "agent/placement/fleet.h"

namespace sextant::placement {

// Probabilities, given that so many nodes fail at once. They are counted, not sampled.
struct Risk {
  double write_by_three = 0;
  double read_by_four = 0;
  double read_by_zone_and_two = 0;
};

// Of the fleet's nodes that are not leaving.
Risk RiskOf(const Fleet& fleet, const std::set<Copyset>& copysets);

}  // namespace sextant::placement

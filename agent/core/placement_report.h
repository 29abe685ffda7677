// What the controller tells people of its placement: use, risk, moves, and why segments stay. Pure.
#pragma once

#include "agent/core/fleet_view.h"
#include "agent/placement/moves.h"

namespace sextant::fleet {

// `view`: as Placement::Plan has left it. `moves.begin`: those that could not be begun. The caller
// adds the stamp, the time left and troubles.
v1::PlacementReport ReportOnPlacement(FleetView view, const placement::Policy& policy,
                                      const placement::Moves& moves);

}  // namespace sextant::fleet

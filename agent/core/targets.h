// The copysets that the catalog wants groups to lie on. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "agent/core/catalog.h"
#include "agent/core/fleet_view.h"

namespace sextant::fleet {

// Stores what Placement::Plan has decided in a view of this catalog.
void RecordTargets(const FleetView& view, Catalog* catalog);

// An operator has asked the writer for this move, so it becomes part of the group's target. Nothing
// changes if the target lacks `from` or has `to`. NOT_FOUND: there is no such database.
absl::Status RecordMove(const std::string& database, uint32_t pg, const std::string& from,
                        const std::string& to, Catalog* catalog);

}  // namespace sextant::fleet

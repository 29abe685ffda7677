// What an agent tells its servers of the other nodes. Pure.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "agent/core/catalog.h"
#include "client/database_list.h"
#include "common/fleet/fleet_file.h"

namespace sextant::fleet {

// `other_regions`: as far as they are known.
FleetFile FleetFileOf(const FleetState& state, const std::vector<FleetState>& other_regions);

// The databases that edges and routers send clients to. `logins`: the folder in which the operator
// may put an admin's login for each, under its name. A branch has that of its parent, if
// `is_missing` says so of its own.
std::vector<client::DatabaseEntry> DatabaseListOf(
    const FleetState& state, const std::string& logins,
    const std::function<bool(const std::string& path)>& is_missing = nullptr);

}  // namespace sextant::fleet

// What a simulated controller gives to placement, and what it takes back to the catalog.
#pragma once

#include <set>

#include "agent/placement/fleet.h"
#include "compute-node/writer/writer.h"
#include "tests/simulation/placement/catalog.h"
#include "tests/simulation/placement/fleet_plan.h"

namespace sextant::simulation {

// `heard`: the nodes that answer. `writer`: null if none has answered. A node that the catalog
// lacks is given as a removed one.
placement::Fleet FleetViewOf(const FleetPlan& plan, const CatalogRow& catalog,
                             const std::set<NodeNo>& heard, const compute::WriterProgress* writer);

// `catalog` with the decisions of Placement::Plan.
CatalogRow WithDecisions(CatalogRow catalog, const placement::Fleet& planned);

}  // namespace sextant::simulation

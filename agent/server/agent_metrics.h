// The metrics of an agent.
#pragma once

#include <prometheus/collectable.h>

#include <memory>
#include <string>

#include "agent/server/exchanger.h"

namespace sextant::fleet {

// `exchanger` outlives the result.
std::shared_ptr<prometheus::Collectable> AgentMetrics(const Exchanger* exchanger);

// The metrics addresses of all agents and servers, as Prometheus' HTTP service discovery reads
// them.
std::string ScrapeTargets(const FleetState& state);

}  // namespace sextant::fleet

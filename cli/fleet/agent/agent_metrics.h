// The metrics of an agent.
#pragma once

#include <prometheus/collectable.h>

#include <memory>

#include "cli/fleet/agent/exchanger.h"

namespace sextant::fleet {

// `exchanger` outlives the result.
std::shared_ptr<prometheus::Collectable> AgentMetrics(const Exchanger* exchanger);

}  // namespace sextant::fleet

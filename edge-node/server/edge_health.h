// The health checks of an edge (frontend/http/health_handler.h).
#pragma once

#include <functional>

#include "absl/status/status.h"
#include "edge-node/regions/regions.h"
#include "edge-node/sessions/edge_logins.h"
#include "frontend/http/health_handler.h"

namespace sextant::edge {

// `routes_known`: as of EdgeLogins. `regions` and `logins` outlive the checks.
frontend::HealthChecks MakeHealthChecks(Regions* regions, const EdgeLogins* logins,
                                        std::function<absl::Status()> routes_known);

absl::Status CheckServesReads(const frontend::HealthChecks& checks);

}  // namespace sextant::edge

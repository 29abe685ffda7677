// What an edge shows of itself: JSON at /status, Prometheus's text at /metrics.
#pragma once

#include <memory>
#include <string>

#include "edge-node/regions/regions.h"
#include "edge-node/routes/route_watch.h"
#include "edge-node/server/edge_databases.h"
#include "edge-node/sessions/edge_logins.h"
#include "frontend/http/health_handler.h"

namespace prometheus {
class Collectable;
}

namespace sextant::edge {

// `watch`: null: there is no etcd.
std::string StatusJson(const std::string& node, Regions* regions, const EdgeLogins& logins,
                       const frontend::HealthChecks& health, const RouteWatch* watch,
                       const EdgeDatabases* databases);

// `regions` outlives it.
std::shared_ptr<prometheus::Collectable> MakeRegionMetrics(Regions* regions);

}  // namespace sextant::edge

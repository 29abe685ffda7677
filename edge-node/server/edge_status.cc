// See edge_status.h.
#include "edge-node/server/edge_status.h"

#include <prometheus/collectable.h>

#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "common/json/json_text.h"
#include "common/rpc/metric_values.h"
#include "common/run/clock.h"
#include "common/run/watchdog.h"

namespace sextant::edge {
namespace {

using Json = nlohmann::json;
using prometheus::MetricFamily;
using prometheus::MetricType;

Json HealthJson(const frontend::HealthChecks& health) {
  const auto describe = [&health](const auto& check) {
    absl::Status status = run::CheckNothingIsStuck();
    if (status.ok()) status = check();
    if (status.ok()) status = health.logins();
    return status.ok() ? "ok" : std::string(status.message());
  };
  return {{"writer", describe(health.writer)}, {"reader", describe(health.reader)}};
}

std::vector<MetricFamily> RegionMetrics(Regions* regions) {
  MetricFamily latency{"sextant_edge_region_latency_seconds",
                       "Round-trip time to a region; absent if the region does not answer",
                       MetricType::Gauge};
  MetricFamily answers{"sextant_edge_region_up", "Whether a region answers", MetricType::Gauge};
  MetricFamily links{"sextant_edge_links", "Sessions on a compute node", MetricType::Gauge};
  const auto views = regions->WithRouter([](const Router& router) { return router.regions(); });
  for (const auto& [name, region] : views) {
    const bool is_up = region.latency.has_value();
    answers.metric.push_back(
        rpc::MetricValue(MetricType::Gauge, is_up ? 1 : 0, {{"region", name}}));
    if (!is_up) continue;
    latency.metric.push_back(rpc::MetricValue(
        MetricType::Gauge, absl::ToDoubleSeconds(*region.latency), {{"region", name}}));
  }
  MetricFamily queries{
      "sextant_edge_queries_total", "Queries that were sent to a region", MetricType::Counter, {}};
  for (const auto& [region, use] : regions->use()) {
    queries.metric.push_back(rpc::MetricValue(MetricType::Counter, static_cast<double>(use.queries),
                                              {{"region", region}}));
    for (const auto& [address, node] : use.nodes) {
      links.metric.push_back(rpc::MetricValue(MetricType::Gauge, static_cast<double>(node.links),
                                              {{"region", region}, {"node", address}}));
    }
  }
  return {latency, answers, links, queries};
}

}  // namespace

std::string StatusJson(const std::string& node, Regions* regions, const EdgeLogins& logins,
                       const frontend::HealthChecks& health, const RouteWatch* watch,
                       const EdgeDatabases* databases) {
  const auto [views, routes] = regions->WithRouter(
      [](const Router& router) { return std::pair(router.regions(), router.routes()); });
  const absl::Status users = logins.CheckKnown();
  Json status = {{"node", node},
                 {"health", HealthJson(health)},
                 {"login_refused", logins.IsEdgeRefused()},
                 {"users", users.ok() ? "known" : std::string(users.message())},
                 {"regions", Json::object()},
                 {"routes", Json::object()}};
  for (const auto& [name, region] : views) {
    status["regions"][name] = {
        {"latency_ms",
         region.latency.has_value() ? Json(absl::ToDoubleMilliseconds(*region.latency)) : Json()},
        {"serves", region.serves},
        {"writes", region.writes},
        {"outdated", region.is_outdated},
        {"lsn", region.reached}};
  }
  for (const auto& [name, use] : regions->use()) {
    status["regions"][name]["queries"] = use.queries;
    for (const auto& [address, one] : use.nodes) {
      status["regions"][name]["nodes"][address] = {
          {"says", one.said}, {"links", one.links}, {"shared_links", one.shared_links}};
    }
  }
  const Instant now = run::Now();
  for (const auto& [user, route] : routes) {
    status["routes"][user] = {{"regions", route.regions}};
    if (route.expires == Instant::Max()) continue;
    status["routes"][user]["expires_in_s"] = absl::ToInt64Seconds(route.expires - now);
  }
  if (watch != nullptr) {
    const RouteWatch::View etcd = watch->view();
    status["etcd"] = {{"revision", etcd.revision}, {"trouble", etcd.trouble}};
    status["etcd"]["lost_for_s"] =
        etcd.lost.has_value() ? Json(absl::ToInt64Seconds(*etcd.lost)) : Json();
  }
  if (databases != nullptr) {
    status["databases"] = Json::object();
    for (const auto& [name, writable] : databases->Health()) {
      status["databases"][name] = writable.ok() ? "ok" : std::string(writable.message());
    }
  }
  return JsonText(status);
}

std::shared_ptr<prometheus::Collectable> MakeRegionMetrics(Regions* regions) {
  return rpc::LiveMetrics([regions] { return RegionMetrics(regions); });
}

}  // namespace sextant::edge

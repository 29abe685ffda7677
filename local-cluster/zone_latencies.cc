// See zone_latencies.h.
#include "local-cluster/zone_latencies.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>

#include "common/base/format.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

constexpr std::array<const char*, 3> kZoneNames = {"az1", "az2", "az3"};

std::optional<absl::Duration> ParseZoneTime(const std::string& text) {
  const std::optional<absl::Duration> time = ParseDuration(text);
  if (!time.has_value() || *time > absl::Milliseconds(200)) return std::nullopt;
  return absl::Trunc(*time, absl::Microseconds(1));
}

}  // namespace

std::string ZoneOf(const ClusterState& state, const NodeState& node) {
  if (!node.is_compute()) return node.zone;
  size_t before = 0;
  for (const NodeState& other : state.nodes) {
    if (other.name == node.name) break;
    before += other.is_compute() ? 1 : 0;
  }
  return kZoneNames[before % kZoneNames.size()];
}

std::vector<Region> ZonesOf(const std::string& dir, const ClusterState& state) {
  std::vector<Region> zones;
  for (const char* name : kZoneNames) {
    Region& zone = zones.emplace_back(Region{name, dir, state});
    std::erase_if(zone.state.nodes,
                  [&](const NodeState& node) { return ZoneOf(state, node) != name; });
  }
  return zones;
}

std::string RouteBetweenZones(const Latencies& latencies, const ClusterState& state,
                              const NodeState& from, const NodeState& to) {
  return to.is_compute() ? to.listen
                         : latencies.Route(ZoneOf(state, from), to.zone, to.name, to.listen);
}

absl::StatusOr<Latencies> ParseZoneLatencies(const std::vector<std::string>& times,
                                             const std::string& jitter) {
  std::map<std::string, absl::Duration> by_zone;  // "": all
  for (const std::string& text : times) {
    const size_t equals = text.find('=');
    const std::string zone = equals == std::string::npos ? "" : text.substr(0, equals);
    const auto time = ParseZoneTime(equals == std::string::npos ? text : text.substr(equals + 1));
    if (!time || (equals != std::string::npos && std::ranges::count(kZoneNames, zone) == 0)) {
      return absl::InvalidArgumentError(
          Text("--zone-latency ", text,
               ": expected a round-trip time of up to 200ms, for all zones (1ms) or for "
               "one of az1, az2 and az3 (az3=10ms)"));
    }
    by_zone[zone] = *time;
  }
  Latencies latencies;
  for (const std::string a : kZoneNames) {
    for (const std::string b : kZoneNames) {
      const absl::Duration time = std::max({by_zone[""], by_zone[a], by_zone[b]});
      if (a < b && time > absl::ZeroDuration()) latencies.round_trips[{a, b}] = time;
    }
  }
  if (jitter.empty()) return latencies;
  const std::optional<absl::Duration> time = ParseZoneTime(jitter);
  if (!time) {
    return absl::InvalidArgumentError(
        Text("--zone-jitter ", jitter, ": expected a time of up to 200ms, such as 200us"));
  }
  latencies.jitter = *time;
  return latencies;
}

}  // namespace sextant::cli

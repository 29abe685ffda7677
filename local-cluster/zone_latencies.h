// Latencies between the zones of a local cluster. The relay treats the zones as it treats regions.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "local-cluster/cluster_state.h"
#include "local-cluster/latencies.h"
#include "local-cluster/regions.h"

namespace sextant::cli {

// The writer counts as a node of az1, and the readers follow in az2, az3, az1 and so on.
std::string ZoneOf(const ClusterState& state, const NodeState& node);

// Each zone with its nodes.
std::vector<Region> ZonesOf(const std::string& dir, const ClusterState& state);

// Where `from` reaches `to`. Clients learn the addresses of compute nodes from each other, so only
// the ways to storage nodes are delayed.
std::string RouteBetweenZones(const Latencies& latencies, const ClusterState& state,
                              const NodeState& from, const NodeState& to);

// Each of `times` is "1ms" for all zones, or "az3=10ms" for one. A pair of zones gets the longer of
// their times. `jitter` may be empty.
absl::StatusOr<Latencies> ParseZoneLatencies(const std::vector<std::string>& times,
                                             const std::string& jitter);

}  // namespace sextant::cli

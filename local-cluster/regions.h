// Regions of one database on one machine: cluster folders side by side in one folder, DIR/eu,
// DIR/us and so on. One of them writes, the others keep its log on storage nodes of their own.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "local-cluster/cluster_state.h"

namespace sextant::cli {

// A region's name stands in folders, flags, keys and metrics. INVALID_ARGUMENT: what it may consist
// of.
absl::Status CheckRegionName(const std::string& name);

struct Region {
  std::string name, dir;
  ClusterState state;
};

// Those whose folders lie in `dir`, by name; none: it holds no regions.
absl::StatusOr<std::vector<Region>> LoadRegions(const std::string& dir);

// The flags by which `node` of the region in `dir` knows the regions beside it.
absl::StatusOr<std::vector<std::string>> RegionFlags(const std::string& dir,
                                                     const ClusterState& state,
                                                     const NodeState& node);

}  // namespace sextant::cli

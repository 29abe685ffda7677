// See regions.h.
#include "local-cluster/regions.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "common/auth/user_registry.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "local-cluster/latencies.h"

namespace sextant::cli {

namespace fs = std::filesystem;

absl::Status CheckRegionName(const std::string& name) {
  const absl::StatusOr<std::string> checked = auth::CheckUserName(name);
  if (checked.ok() && *checked == name && name.front() != '.') return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text("'", name,
           "' is not a valid region name: use lower case letters, digits, \"-\", \"_\", \".\""));
}

absl::StatusOr<std::vector<Region>> LoadRegions(const std::string& dir) {
  std::vector<Region> regions;
  std::error_code error;
  for (const fs::directory_entry& entry : fs::directory_iterator(dir, error)) {
    const std::string folder = entry.path().string();
    if (!fs::exists(StatePath(folder), error)) continue;
    ASSIGN_OR_RETURN(ClusterState state, LoadState(folder));
    if (state.region.empty()) continue;
    regions.push_back({state.region, folder, std::move(state)});
  }
  std::ranges::sort(regions, {}, &Region::name);
  return regions;
}

absl::StatusOr<std::vector<std::string>> RegionFlags(const std::string& dir,
                                                     const ClusterState& state,
                                                     const NodeState& node) {
  std::vector<std::string> flags;
  if (state.region.empty()) return flags;
  if (node.is_compute()) flags = {"--region", state.region};
  const std::string beside = fs::path(dir).parent_path().string();
  ASSIGN_OR_RETURN(const std::vector<Region> regions, LoadRegions(beside));
  ASSIGN_OR_RETURN(const Latencies latencies, LoadLatencies(beside));
  for (const Region& region : regions) {
    if (region.name == state.region) continue;
    for (const NodeState& other : region.state.nodes) {
      if (other.is_compute() != node.is_compute()) continue;
      const std::string address =
          latencies.Route(state.region, region.name, other.name, other.listen);
      flags.push_back(node.is_compute() ? "--other-region" : "--remote-peer");
      flags.push_back(node.is_compute() ? Text(region.name, "=", address)
                                        : Text(region.name, "-", other.name, "=", address));
    }
  }
  return flags;
}

}  // namespace sextant::cli

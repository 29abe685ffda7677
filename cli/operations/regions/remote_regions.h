// Regions of agents. Each has a catalog of its own, which names the agents of the others.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/client/remote_cluster.h"

namespace sextant::cli {

struct ReachedRegions {
  std::map<std::string, absl::StatusOr<std::unique_ptr<fleet::RemoteCluster>>> others;
  std::vector<fleet::RemoteCluster*> all;  // `own`, and then the others that answer
};
ReachedRegions ReachAllRegions(fleet::RemoteCluster* own);

// Waits until each agent that is not exempt has the catalog that `region` knows now.
absl::Status AwaitCatalogAtAgents(fleet::RemoteCluster* region, run::Deadline deadline,
                                  bool (*is_exempt)(const fleet::MachineReport&) = nullptr);

// Does nothing if it has that name. FAILED_PRECONDITION: it has another one.
absl::Status NameRegion(const std::string& name, fleet::Catalog* catalog);

struct FollowedRegions {
  std::vector<v1::RegionRecord> regions;
  fleet::DatabaseRecord main;  // of the one that was asked
};
// Records `own` in the region whose agents are at `follow`, and in all that this one knows. It can
// be repeated.
absl::StatusOr<FollowedRegions> AnnounceRegion(const v1::RegionRecord& own,
                                               const std::vector<std::string>& follow);

}  // namespace sextant::cli

// Regions of agents. Each has a catalog of its own, which names the agents of the others.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/client/remote_cluster.h"

namespace sextant::cli {

// UNAVAILABLE: none of its agents answers.
absl::StatusOr<std::unique_ptr<fleet::RemoteCluster>> ReachRegion(const v1::RegionRecord& region);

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

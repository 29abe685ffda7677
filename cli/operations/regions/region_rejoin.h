// What `sextant region rejoin` does alike for local regions and for regions of agents.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/admin/region_views.h"
#include "common/recovery/rejoin.h"

namespace sextant::fleet {
class RemoteCluster;
}

namespace sextant::cli {

struct RejoinFlags {
  std::string region;
  std::string file;  // to export to; empty: none
  bool discards = false;
  int timeout_ms = 600'000;
};

// The region that writes.
struct PrimaryRegion {
  std::string name;
  protocol::VolumeClaim claim;
};
// `of`: the region that is to follow it.
absl::StatusOr<PrimaryRegion> FindPrimaryRegion(const admin::RegionViews& views,
                                                const std::string& of);

// FAILED_PRECONDITION: commits would be destroyed without the operator's consent.
absl::StatusOr<compute::RejoinPlan> PlanRejoinOf(const std::vector<std::string>& storage_nodes,
                                                 const PrimaryRegion& primary,
                                                 const RejoinFlags& flags);

// False: the region's mirror has found that it is replaced. An error of `observe` ends the wait.
absl::StatusOr<bool> AwaitRegionFollowing(
    const PrimaryRegion& primary, const RejoinFlags& flags,
    const std::function<absl::StatusOr<admin::RegionViews>()>& observe);

struct Rejoined {
  std::string primary;
  bool has_emptied = false, has_exported = false;
};
// `known`: any region of the database.
absl::StatusOr<Rejoined> RejoinUnderAgents(fleet::RemoteCluster* known, const RejoinFlags& flags);

}  // namespace sextant::cli

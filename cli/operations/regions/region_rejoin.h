// Makes a region that a forced promotion has replaced follow the primary region again.
//
// Each run decides from what the storage nodes hold, so an interrupted one can be repeated. Compute
// nodes are started only on segments that keep another region's log, or on none: a region that
// wrote must not get the chance to write again.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/operations/cluster/cluster.h"
#include "client/admin/region_views.h"
#include "common/recovery/rejoin.h"

namespace sextant::cli {

struct RejoinFlags {
  std::string region;
  std::string file;  // to export to; empty: none
  bool discards = false;
  int timeout_ms = 600'000;
};

struct Rejoined {
  std::string primary;
  bool has_emptied = false, has_exported = false;
};

// `cluster` may be any region of the database. FAILED_PRECONDITION: commits would be destroyed
// without the operator's consent.
absl::StatusOr<Rejoined> RejoinRegion(Cluster& cluster, const RejoinFlags& flags);

// The region that writes.
struct PrimaryRegion {
  std::string name;
  protocol::VolumeClaim claim;
};

// The steps of a rejoin that each kind of cluster takes in its own way, in their order.
class RejoiningRegion {
 public:
  virtual ~RejoiningRegion() = default;

  virtual const PrimaryRegion& primary() const = 0;
  // Returns whether an earlier run has given the data up, and has not finished emptying.
  virtual absl::StatusOr<bool> BeginRound() = 0;
  virtual absl::StatusOr<compute::RejoinPlan> Plan() = 0;
  virtual absl::Status StopComputeNodes() = 0;
  // `epoch` is the highest on the segments.
  virtual absl::Status Export(VolumeEpoch epoch) = 0;
  virtual absl::Status EmptyStorage() = 0;
  // One of the steps above has failed.
  virtual void Abandon() {}
  virtual absl::Status StartNodes() = 0;
  // Returns what all regions do now. An error ends the wait for this one to follow.
  virtual absl::StatusOr<admin::RegionViews> Observe() = 0;
  // The region follows.
  virtual void Finish() {}
};

// These implement Cluster::LockRegion. `known` outlives the result.
absl::StatusOr<std::unique_ptr<RejoiningRegion>> LockLocalRegion(const GlobalOptions& options,
                                                                 const RejoinFlags& flags);
absl::StatusOr<std::unique_ptr<RejoiningRegion>> LockRegionOfAgents(fleet::RemoteCluster* known,
                                                                    const RejoinFlags& flags);

// The rest is what they share.
absl::Status NoSuchRegion(const std::string& name);
// `of`: the region that is to follow it.
absl::StatusOr<PrimaryRegion> FindPrimaryRegion(const admin::RegionViews& views,
                                                const std::string& of);
bool FollowsPrimary(const admin::RegionView& view, const PrimaryRegion& primary);
absl::StatusOr<compute::RejoinPlan> PlanRejoinOf(const std::vector<std::string>& storage_nodes,
                                                 const PrimaryRegion& primary);

}  // namespace sextant::cli

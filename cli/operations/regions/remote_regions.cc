// See remote_regions.h.
#include "cli/operations/regions/remote_regions.h"

#include <memory>
#include <utility>

#include "agent/core/records.h"
#include "cli/operations/cluster/remote.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/volume/region_claim.h"

namespace sextant::cli {
namespace {

absl::Status AddRegion(const v1::RegionRecord& added, fleet::Catalog* catalog) {
  if (catalog->region().empty() || catalog->region() == added.name()) {
    return absl::FailedPreconditionError(
        "the cluster of --follow needs a region name of its own: run its `sextant cluster init` "
        "again with --region");
  }
  for (const fleet::DatabaseRecord& database : catalog->databases()) {
    if (database.name() == kMainDatabase || !CheckDatabaseName(database.name()).ok()) continue;
    return absl::FailedPreconditionError(
        Text("a cluster with regions has only the database main, on one shard, and ",
             catalog->region(), " has ", database.name()));
  }
  fleet::PutNamed(added, catalog->mutable_other_regions());
  if (catalog->other_regions_size() < static_cast<int>(volume::kMaxRegions))
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      Text("a database has at most ", volume::kMaxRegions, " regions"));
}

absl::StatusOr<std::unique_ptr<fleet::RemoteCluster>> ReachRegion(const v1::RegionRecord& region) {
  v1::KnownCluster known;
  *known.mutable_join() = region.join();
  auto cluster = std::make_unique<fleet::RemoteCluster>(std::move(known), "");
  RETURN_IF_ERROR(cluster->Refresh());
  return cluster;
}

}  // namespace

ReachedRegions ReachAllRegions(fleet::RemoteCluster* own) {
  ReachedRegions regions{.all = {own}};
  for (const v1::RegionRecord& record : own->catalog().other_regions()) {
    const auto& region = regions.others[record.name()] = ReachRegion(record);
    if (region.ok()) regions.all.push_back(region->get());
  }
  return regions;
}

absl::Status AwaitCatalogAtAgents(fleet::RemoteCluster* region, run::Deadline deadline,
                                  bool (*is_exempt)(const fleet::MachineReport&)) {
  const fleet::CatalogStamp stamp = region->catalog().stamp();
  const auto check = [&]() -> absl::Status {
    for (const fleet::MachineReport& machine : region->Members()) {
      if ((is_exempt != nullptr && is_exempt(machine)) || !fleet::IsNewer(stamp, machine.stamp()))
        continue;
      return absl::UnavailableError(Text("waiting for the agent of ", machine.name()));
    }
    return absl::OkStatus();
  };
  return region->Await(deadline, check, ReportWaits());
}

absl::Status NameRegion(const std::string& name, fleet::Catalog* catalog) {
  if (!catalog->region().empty() && catalog->region() != name) {
    return absl::FailedPreconditionError(
        Text("this cluster is the region ", catalog->region(), ", and cannot be renamed"));
  }
  catalog->set_region(name);
  return absl::OkStatus();
}

absl::StatusOr<FollowedRegions> AnnounceRegion(const v1::RegionRecord& own,
                                               const std::vector<std::string>& follow) {
  v1::RegionRecord first;
  first.mutable_join()->Assign(follow.begin(), follow.end());
  ASSIGN_OR_RETURN(const auto asked, ReachRegion(first));
  RETURN_IF_ERROR(asked->EndpointsOf(kMainDatabase).status());
  const auto add = [&own](fleet::Catalog* catalog) { return AddRegion(own, catalog); };
  RETURN_IF_ERROR(asked->Update(add));
  first.set_name(asked->catalog().region());
  first.set_cluster(asked->catalog().stamp().cluster());
  FollowedRegions followed{{first}, *fleet::FindDatabase(asked->catalog(), kMainDatabase)};
  for (const v1::RegionRecord& region : asked->catalog().other_regions()) {
    if (region.name() == own.name()) continue;
    ASSIGN_OR_RETURN(const auto other, ReachRegion(region));
    RETURN_IF_ERROR(other->Update(add));
    followed.regions.push_back(region);
    followed.regions.back().set_cluster(other->catalog().stamp().cluster());
  }
  return followed;
}

}  // namespace sextant::cli

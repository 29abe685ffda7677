// See edge_regions.h.
#include "edge-node/server/edge_regions.h"

#include <utility>

#include "client/database_list.h"
#include "client/database_login.h"
#include "client/routes/everybody.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/fleet/config_lists.h"
#include "common/fleet/fleet_file.h"
#include "sql/shard/shard_name.h"

namespace sextant::edge {
namespace {

NamedRegion RegionOf(const std::string& name, const std::vector<fleet::NodeLocation>& nodes) {
  NamedRegion region{.name = name};
  for (const fleet::NodeLocation& node : nodes) region.addresses.push_back(node.address);
  return region;
}

// The edge's own region comes first.
absl::StatusOr<std::vector<NamedRegion>> RegionsInFleetFile(const std::string& text) {
  ASSIGN_OR_RETURN(const fleet::FleetFile file, fleet::ParseFleetFile(text));
  std::vector<NamedRegion> regions;
  if (const fleet::DatabaseLocation* const own = file.FindDatabase(kMainDatabase)) {
    regions.push_back(
        RegionOf(file.region.empty() ? kOnlyRegion : file.region, own->compute_nodes));
  }
  for (const fleet::RegionLocation& other : file.other_regions) {
    regions.push_back(RegionOf(other.name, other.compute_nodes));
  }
  std::erase_if(regions, [](const NamedRegion& region) { return region.addresses.empty(); });
  return regions;
}

// Also takes the logins of main and its shards. Without a login file the edge's own login counts.
absl::StatusOr<std::vector<NamedRegion>> RegionsInDatabaseList(const std::string& text) {
  ASSIGN_OR_RETURN(const std::vector<client::DatabaseEntry> list, client::ParseDatabaseList(text));
  std::vector<NamedRegion> regions;
  for (const client::DatabaseEntry& entry : list) {
    if (shard::DatabaseOfClients(entry.name) != kMainDatabase) continue;
    if (!entry.login_file.empty()) client::UseLoginOf(entry);
    if (entry.name == kMainDatabase) regions.push_back({kOnlyRegion, entry.nodes});
  }
  return regions;
}

absl::StatusOr<std::vector<NamedRegion>> RegionsInConfig(const fleet::ConfigLists& config,
                                                         const std::string& text) {
  ASSIGN_OR_RETURN(fleet::ConfigLists::Lists lists, config.Parse(text));
  if (lists["region"].empty()) return absl::InvalidArgumentError("it has no region");
  return ParseRegions(lists["region"]);
}

}  // namespace

absl::StatusOr<std::set<std::string>> EdgeRegions::Start() {
  const bool has_fleet = !flags_.fleet_file.empty();
  if (!flags_.regions.empty()) {
    Apply(flags_.regions);
    const fleet::ConfigLists config(flags_.config_file, {{"region", flags_.region_texts}});
    if (config.can_change()) Watch(flags_.config_file, std::bind_front(RegionsInConfig, config));
  } else if (has_fleet || flags_.etcd.members.empty()) {
    const std::string& path = has_fleet ? flags_.fleet_file : flags_.databases_file;
    const Parse parse = has_fleet ? RegionsInFleetFile : RegionsInDatabaseList;
    const absl::StatusOr<std::string> text = file::Read(path);
    const absl::StatusOr<std::vector<NamedRegion>> listed =
        text.ok() ? parse(*text) : text.status();
    if (!listed.ok()) {
      return absl::InvalidArgumentError(Text("cannot use ", path, ": ", listed.status().message()));
    }
    Apply(*listed);
    Watch(path, parse);
  }
  std::set<std::string> first = names_;
  if (watch_ != nullptr) watch_->Start();
  return first;
}

void EdgeRegions::Watch(const std::string& path, Parse parse) {
  watch_ = std::make_unique<fleet::FileWatch>(
      path, [this, parse = std::move(parse)](const std::string& text) -> absl::Status {
        ASSIGN_OR_RETURN(const std::vector<NamedRegion> listed, parse(text));
        Apply(listed);
        return absl::OkStatus();
      });
}

void EdgeRegions::Apply(const std::vector<NamedRegion>& listed) {
  Route everywhere;
  for (const NamedRegion& region : listed) {
    regions_.SetRegion(region.name, region.addresses);
    everywhere.regions.push_back(region.name);
  }
  if (flags_.etcd.members.empty()) {
    regions_.WithRouter([&](Router& router) { router.SetRoute(kEverybody, everywhere); });
  }
  const std::set<std::string> before =
      std::exchange(names_, {everywhere.regions.begin(), everywhere.regions.end()});
  for (const std::string& name : before) {
    if (!names_.contains(name)) regions_.RemoveRegion(name);
  }
}

}  // namespace sextant::edge

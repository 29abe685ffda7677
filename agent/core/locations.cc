// See locations.h.
#include "agent/core/locations.h"

#include <algorithm>

#include "agent/core/access.h"
#include "agent/core/reports.h"
#include "common/base/database.h"
#include "common/base/text.h"
#include "sql/shard/shard_name.h"

namespace sextant::fleet {
namespace {

std::vector<NodeLocation> LocationsOf(const std::vector<PlacedServer>& servers) {
  std::vector<NodeLocation> locations;
  locations.reserve(servers.size());
  for (const PlacedServer& each : servers) {
    locations.push_back({each.server->name(), each.machine->zone(), each.server->listen()});
  }
  return locations;
}

// A catalog that has lost copies can record no machine, and its repair needs the new ones.
std::vector<PlacedServer> StorageNodesWithJoining(const FleetState& state) {
  std::optional<Catalog> with_joining;
  for (const MachineReport& machine : state.machines()) {
    const bool is_joining = state.stamp().version() > 0 && machine.start() > 0 &&
                            machine.stamp().cluster() == state.stamp().cluster() &&
                            FindMachine(state.catalog(), machine.name()) == nullptr;
    if (!is_joining) continue;
    if (!with_joining.has_value()) with_joining = state.catalog();
    Admit(machine, &*with_joining);
  }
  return StorageNodesOf(with_joining.has_value() ? *with_joining : state.catalog(),
                        state.machines());
}

// A region that has not answered yet is listed too, because the number of a region depends on the
// names of all.
RegionLocation LocationOfRegion(const std::string& name, const std::vector<FleetState>& regions) {
  RegionLocation region{.name = name};
  for (const FleetState& state : regions) {
    const DatabaseRecord* const main = FindDatabase(state.catalog(), kMainDatabase);
    if (state.catalog().region() != name || main == nullptr) continue;
    region.storage_nodes = LocationsOf(StorageNodesOf(state.catalog(), state.machines()));
    region.compute_nodes = LocationsOf(ComputeNodesOf(*main, state.machines()));
  }
  return region;
}

}  // namespace

FleetFile FleetFileOf(const FleetState& state, const std::vector<FleetState>& other_regions) {
  const Catalog& catalog = state.catalog();
  FleetFile file{.storage_nodes = LocationsOf(StorageNodesWithJoining(state)),
                 .region = catalog.region(),
                 .revoked = RevocationsOf(catalog, other_regions)};
  for (const DatabaseRecord& database : catalog.databases()) {
    if (database.compute_nodes().empty()) continue;
    DatabaseLocation& location = file.databases.emplace_back();
    location.name = database.name();
    location.volume = VolumeId(database.volume());
    for (const v1::Founder& founder : database.founders()) {
      location.founders.push_back(founder.node());
    }
    location.compute_nodes = LocationsOf(ComputeNodesOf(database, state.machines()));
    location.holders = HoldersOf(database, catalog, state.machines());
  }
  for (const v1::RegionRecord& region : catalog.other_regions()) {
    file.other_regions.push_back(LocationOfRegion(region.name(), other_regions));
  }
  return file;
}

std::vector<client::DatabaseEntry> DatabaseListOf(
    const FleetState& state, const std::string& logins,
    const std::function<bool(const std::string& path)>& is_missing) {
  std::vector<client::DatabaseEntry> list;
  for (const DatabaseRecord& database : state.catalog().databases()) {
    const std::string& name = database.name();
    std::vector<std::string> nodes = AddressesOf(ComputeNodesOf(database, state.machines()));
    if (name == kCatalogDatabase || database.is_hidden() || nodes.empty()) continue;
    // All shards have the users of main.
    std::string login = Text(logins, "/", shard::DatabaseOfClients(name));
    const auto& all = state.catalog().databases();
    for (auto heir = std::ranges::find(all, name, &DatabaseRecord::name);
         heir != all.end() && heir->has_branch() && is_missing != nullptr && is_missing(login);
         heir = std::ranges::find(all, heir->branch().parent_volume(), &DatabaseRecord::volume)) {
      login = Text(logins, "/", heir->branch().parent());
    }
    list.push_back({name, name == kMainDatabase ? VolumeId() : VolumeId(database.volume()),
                    std::move(nodes), std::move(login)});
  }
  return list;
}

}  // namespace sextant::fleet

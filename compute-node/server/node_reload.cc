// See node_reload.h.
#include "compute-node/server/node_reload.h"

#include <spdlog/spdlog.h>

#include <string>
#include <utility>

#include "common/base/status.h"
#include "common/fleet/config_lists.h"
#include "common/protocol/node_state.h"
#include "common/rpc/logging.h"
#include "common/rpc/revoked_callers.h"

namespace sextant::server {
namespace {

using ParseNodes = std::function<absl::StatusOr<ClusterNodes>(const std::string& text)>;

// The node keeps serving a database that the file no longer has, with its last compute nodes.
ParseNodes FleetParser(const ComputeFlags& flags) {
  return [database = flags.fleet_entry,
          is_listed = true](const std::string& text) mutable -> absl::StatusOr<ClusterNodes> {
    ASSIGN_OR_RETURN(const fleet::FleetFile file, fleet::ParseFleetFile(text));
    rpc::UseRevocations(file.revoked);
    const fleet::DatabaseLocation* const entry = file.FindDatabase(database.name);
    const bool was_listed =
        std::exchange(is_listed, entry != nullptr && entry->volume == database.volume);
    if (is_listed) database = *entry;
    if (was_listed && !is_listed) {
      spdlog::warn(
          "the fleet file no longer lists this database with its volume{}",
          rpc::Fields("database", database.name, "volume", FormatVolumeId(database.volume)));
    }
    return NodesOfFleet(file, database);
  };
}

// Null: no list can change.
ParseNodes ConfigParser(const ComputeFlags& flags) {
  const fleet::ConfigLists config(flags.config_file, {{"storage-node", flags.lists.storage_nodes},
                                                      {"spare-node", flags.lists.spare_nodes},
                                                      {"compute-node", flags.lists.compute_nodes},
                                                      {"other-region", flags.lists.other_regions}});
  if (!config.can_change()) return nullptr;
  return [config, &flags](const std::string& text) -> absl::StatusOr<ClusterNodes> {
    ASSIGN_OR_RETURN(fleet::ConfigLists::Lists lists, config.Parse(text));
    if (flags.database != kMainDatabase && !lists["other-region"].empty()) {
      return absl::InvalidArgumentError("other-region works only for the database main");
    }
    return NodesOfLists({.storage_nodes = lists["storage-node"],
                         .spare_nodes = lists["spare-node"],
                         .compute_nodes = lists["compute-node"],
                         .other_regions = lists["other-region"]},
                        flags.region);
  };
}

}  // namespace

std::unique_ptr<fleet::FileWatch> WatchNodes(const ComputeFlags& flags, NodeDirectory* directory,
                                             std::function<void()> regions_changed) {
  if (IsBinlogRole(ParseRole(flags.role))) return nullptr;
  ParseNodes parse = flags.has_fleet() ? FleetParser(flags) : ConfigParser(flags);
  if (parse == nullptr) return nullptr;
  auto use = [parse = std::move(parse), directory, regions_changed = std::move(regions_changed)](
                 const std::string& text) -> absl::Status {
    ASSIGN_OR_RETURN(const ClusterNodes nodes, parse(text));
    const NodeDirectory::Snapshot before = directory->Get();
    if (!directory->SetListed(nodes)) return absl::OkStatus();
    spdlog::info("the list of nodes has changed{}",
                 rpc::Fields("storage_nodes", nodes.storage_nodes.size(), "holders",
                             nodes.holders.size(), "compute_nodes", nodes.compute_nodes.size()));
    const bool is_renamed = nodes.has_other_regions() && nodes.region != before->region;
    if (is_renamed || nodes.other_region_names != before->other_region_names) regions_changed();
    return absl::OkStatus();
  };
  return std::make_unique<fleet::FileWatch>(
      flags.has_fleet() ? flags.fleet_file : flags.config_file, std::move(use));
}

}  // namespace sextant::server

// See fleet_file.h.
#include "common/fleet/fleet_file.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "common/base/database.h"
#include "common/base/exception_text.h"
#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/json/json_text.h"

namespace sextant::fleet {
namespace {

using Json = nlohmann::ordered_json;

constexpr int kFormat = 1;

Json NodesToJson(const std::vector<NodeLocation>& nodes) {
  Json list = Json::array();
  for (const NodeLocation& node : nodes) {
    list.push_back({{"name", node.name}, {"zone", node.zone}, {"address", node.address}});
  }
  return list;
}

absl::StatusOr<std::vector<NodeLocation>> NodesFromJson(const Json& list) {
  std::vector<NodeLocation> nodes;
  std::set<std::string> names;
  for (const Json& json : list) {
    NodeLocation node{.name = json.at("name").get<std::string>(),
                      .zone = json.value("zone", ""),
                      .address = json.at("address").get<std::string>()};
    if (!IsGrpcTarget(node.address)) {
      return absl::InvalidArgumentError(Text("the address of ", node.name, " is not HOST:PORT"));
    }
    if (!names.insert(node.name).second) {
      return absl::InvalidArgumentError(Text(node.name, " is listed twice"));
    }
    nodes.push_back(std::move(node));
  }
  return nodes;
}

absl::StatusOr<DatabaseLocation> DatabaseFromJson(const Json& json) {
  DatabaseLocation database{
      .name = json.at("name").get<std::string>(),
      .volume = ParseVolumeId(json.at("volume").get<std::string>()).value_or(VolumeId()),
      .founders = json.value("founders", std::vector<std::string>()),
      .holders = json.value("holders", std::vector<std::string>())};
  if (database.volume == VolumeId()) {
    return absl::InvalidArgumentError(
        Text("the volume of ", database.name, " is not 16 hexadecimal digits"));
  }
  ASSIGN_OR_RETURN(database.compute_nodes, NodesFromJson(json.at("compute_nodes")));
  return database;
}

absl::StatusOr<FleetFile> FleetFromJson(const Json& json) {
  if (const int format = json.at("format").get<int>(); format != kFormat) {
    return absl::InvalidArgumentError(
        Text("it has format ", format, ", and this release reads format ", kFormat));
  }
  FleetFile file{.region = json.value("region", "")};
  ASSIGN_OR_RETURN(file.storage_nodes, NodesFromJson(json.at("storage_nodes")));
  for (const Json& entry : json.at("databases")) {
    ASSIGN_OR_RETURN(file.databases.emplace_back(), DatabaseFromJson(entry));
  }
  std::set<std::string> regions = {file.region};
  for (const Json& entry : json.value("other_regions", Json::array())) {
    RegionLocation& region = file.other_regions.emplace_back();
    region.name = entry.at("name").get<std::string>();
    if (!regions.insert(region.name).second) {
      return absl::InvalidArgumentError(Text("region ", region.name, " is listed twice"));
    }
    ASSIGN_OR_RETURN(region.storage_nodes, NodesFromJson(entry.at("storage_nodes")));
    ASSIGN_OR_RETURN(region.compute_nodes, NodesFromJson(entry.at("compute_nodes")));
  }
  if (json.contains("revoked")) {
    const Json& revoked = json.at("revoked");
    revoked.at("holders").get_to(file.revoked.holders);
    revoked.at("tokens_before").get_to(file.revoked.tokens_before);
    revoked.at("kept_holders").get_to(file.revoked.kept_holders);
    if (revoked.contains("clusters")) revoked.at("clusters").get_to(file.revoked.clusters);
  }
  if (json.contains("memory")) {
    const Json& memory = json.at("memory");
    file.memory = {.sql = memory.at("sql"),
                   .page_cache = memory.at("page_cache"),
                   .edge_sql = memory.at("edge_sql")};
  }
  return file;
}

}  // namespace

const DatabaseLocation* FleetFile::FindDatabase(std::string_view name) const {
  const auto found = std::ranges::find(databases, name, &DatabaseLocation::name);
  return found == databases.end() ? nullptr : &*found;
}

std::string FleetFileText(const FleetFile& file) {
  Json json = {{"format", kFormat},
               {"storage_nodes", NodesToJson(file.storage_nodes)},
               {"databases", Json::array()}};
  for (const DatabaseLocation& database : file.databases) {
    json["databases"].push_back({{"name", database.name},
                                 {"volume", FormatVolumeId(database.volume)},
                                 {"founders", database.founders},
                                 {"holders", database.holders},
                                 {"compute_nodes", NodesToJson(database.compute_nodes)}});
  }
  if (!file.region.empty()) json["region"] = file.region;
  for (const RegionLocation& region : file.other_regions) {
    json["other_regions"].push_back({{"name", region.name},
                                     {"storage_nodes", NodesToJson(region.storage_nodes)},
                                     {"compute_nodes", NodesToJson(region.compute_nodes)}});
  }
  if (file.revoked != auth::Revocations()) {
    json["revoked"] = {{"holders", file.revoked.holders},
                       {"tokens_before", file.revoked.tokens_before},
                       {"kept_holders", file.revoked.kept_holders},
                       {"clusters", file.revoked.clusters}};
  }
  if (file.memory.has_value()) {
    json["memory"] = {{"sql", file.memory->sql},
                      {"page_cache", file.memory->page_cache},
                      {"edge_sql", file.memory->edge_sql}};
  }
  return JsonText(json, 2) + "\n";
}

absl::StatusOr<FleetFile> ParseFleetFile(const std::string& text) {
  try {
    return FleetFromJson(ParseJson<Json>(text));
  } catch (const Json::exception& error) {
    return absl::InvalidArgumentError(Text(ExceptionText(error.what())));
  }
}

absl::StatusOr<FleetFile> ReadFleetFile(const std::string& path) {
  const absl::StatusOr<std::string> text = file::Read(path);
  absl::StatusOr<FleetFile> file = text.ok() ? ParseFleetFile(*text) : text.status();
  if (file.ok()) return file;
  return absl::InvalidArgumentError(
      Text("cannot use the fleet file ", path, ": ", file.status().message()));
}

}  // namespace sextant::fleet

// See database_list.h.
#include "client/database_list.h"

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
#include "sql/shard/shard_name.h"

namespace sextant::client {
namespace {

absl::StatusOr<DatabaseEntry> EntryFromJson(const nlohmann::ordered_json& json) {
  DatabaseEntry entry{.name = json.at("name").get<std::string>(),
                      .nodes = json.at("nodes").get<std::vector<std::string>>(),
                      .login_file = json.value("login_file", "")};
  RETURN_IF_ERROR(CheckDatabaseName(entry.name));
  if (entry.nodes.empty() || !std::ranges::all_of(entry.nodes, IsGrpcTarget)) {
    return absl::InvalidArgumentError(Text("the nodes of ", entry.name, " are not HOST:PORT"));
  }
  if (!json.contains("volume")) return entry;
  entry.volume = ParseVolumeId(json.at("volume").get<std::string>()).value_or(VolumeId());
  if (entry.volume != VolumeId()) return entry;
  return absl::InvalidArgumentError(
      Text("the volume of ", entry.name, " is not 16 hexadecimal digits"));
}

}  // namespace

std::vector<std::string> NodesOfVolume(const std::vector<DatabaseEntry>& databases,
                                       VolumeId volume) {
  std::vector<std::string> nodes;
  for (const DatabaseEntry& database : databases) {
    if (IsNamedVolume(volume) ? database.volume != volume : database.name != kMainDatabase)
      continue;
    nodes.insert(nodes.end(), database.nodes.begin(), database.nodes.end());
  }
  return nodes;
}

std::string DatabaseListText(const std::vector<DatabaseEntry>& databases) {
  auto list = nlohmann::ordered_json::array();
  for (const DatabaseEntry& database : databases) {
    nlohmann::ordered_json json = {{"name", database.name}, {"nodes", database.nodes}};
    if (database.volume != VolumeId()) json["volume"] = FormatVolumeId(database.volume);
    if (!database.login_file.empty()) json["login_file"] = database.login_file;
    list.push_back(std::move(json));
  }
  return JsonText(nlohmann::ordered_json{{"databases", std::move(list)}}, 2) + "\n";
}

absl::StatusOr<std::vector<DatabaseEntry>> ParseDatabaseList(const std::string& text) {
  std::vector<DatabaseEntry> databases;
  std::set<std::string> names;
  try {
    const auto list = ParseJson<nlohmann::ordered_json>(text);
    for (const nlohmann::ordered_json& json : list.at("databases")) {
      ASSIGN_OR_RETURN(DatabaseEntry entry, EntryFromJson(json));
      if (!names.insert(entry.name).second) {
        return absl::InvalidArgumentError(Text(entry.name, " is listed twice"));
      }
      databases.push_back(std::move(entry));
    }
  } catch (const nlohmann::json::exception& error) {
    return absl::InvalidArgumentError(Text(ExceptionText(error.what())));
  }
  return databases;
}

absl::StatusOr<std::vector<DatabaseEntry>> ReadDatabaseList(const std::string& path) {
  const absl::StatusOr<std::string> text = file::Read(path);
  auto databases = text.ok() ? ParseDatabaseList(*text) : text.status();
  if (databases.ok()) return databases;
  return absl::InvalidArgumentError(
      Text("cannot use the list of databases in ", path, ": ", databases.status().message()));
}

absl::StatusOr<std::vector<DatabaseEntry>> ReadShardList(const std::string& path) {
  ASSIGN_OR_RETURN(std::vector<DatabaseEntry> list, ReadDatabaseList(path));
  std::erase_if(list, [](const DatabaseEntry& entry) {
    return shard::DatabaseOfClients(entry.name) != kMainDatabase;
  });
  std::ranges::sort(list, {}, [](const DatabaseEntry& entry) {
    return std::pair(entry.name.size(), std::string_view(entry.name));
  });
  return list;
}

absl::StatusOr<std::vector<std::string>> ReadNodesOfShard(const std::string& path,
                                                          VolumeId volume) {
  const absl::StatusOr<std::vector<DatabaseEntry>> list = ReadShardList(path);
  if (!list.ok()) return absl::UnavailableError(list.status().message());
  std::vector<std::string> nodes = NodesOfVolume(*list, volume);
  if (!nodes.empty()) return nodes;
  return absl::UnavailableError(
      Text(path, " lists no compute nodes of the shard on volume ", FormatVolumeId(volume)));
}

}  // namespace sextant::client

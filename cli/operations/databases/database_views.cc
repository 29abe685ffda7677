// See database_views.h.
#include "cli/operations/databases/database_views.h"

#include <algorithm>
#include <future>
#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "cli/command/engine_option.h"
#include "cli/operations/cluster/cluster.h"
#include "client/admin/database_state.h"
#include "client/admin/discovery.h"
#include "client/admin/whole_archive.h"
#include "client/volume.h"
#include "common/base/status.h"
#include "common/rpc/status_wire.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {
namespace {

// A node reports a raw volume only a moment after it has opened it, so a writer that reports none
// is asked.
std::string EngineOf(const std::vector<admin::ComputeNodeAnswer>& answers,
                     const admin::ComputeNodeAnswer* writer) {
  for (const admin::ComputeNodeAnswer& answer : answers) {
    if (answer.status.ok() && answer.status->has_raw()) return kRawEngine;
  }
  if (writer == nullptr) return "";
  if (IsBinlogRole(rpc::RoleOf(*writer->status))) return kSqlEngine;
  const absl::StatusOr<client::VolumeFacts> facts =
      client::Volume({writer->address},
                     {.preference = client::Preference::kOnly, .patience = absl::Seconds(2)})
          .Facts();
  return !facts.ok() ? "" : facts->is_raw ? kRawEngine : kSqlEngine;
}

DatabaseView ViewOfDatabase(const ListedDatabase& listed) {
  DatabaseView view = listed.view;
  if (listed.running.empty()) return view;
  std::vector<std::string> addresses;
  addresses.reserve(listed.running.size());
  for (const NodeState& node : listed.running) addresses.push_back(node.listen);
  const std::vector<admin::ComputeNodeAnswer> answers =
      admin::AskEachWhileLate(addresses, rpc::IsOpen);
  const admin::DatabaseState observed = admin::StateOfDatabase(answers);
  view.state = observed.name;
  view.engine = EngineOf(answers, observed.writer);
  for (const admin::ComputeNodeAnswer& answer : answers) {
    if (answer.status.ok() && answer.status->volume() != 0)
      view.volume = VolumeId(answer.status->volume());
  }
  if (observed.writer == nullptr) return view;
  view.writer = *std::ranges::find(listed.running, observed.writer->address, &NodeState::listen);
  view.vdl = observed.writer->status->vdl();
  view.archive = observed.writer->status->archive();
  view.is_shard = observed.writer->status->is_shard();
  view.progress = observed.writer->status->branch();
  view.consumers = observed.writer->status->named_consumers();
  return view;
}

}  // namespace

absl::StatusOr<std::vector<DatabaseView>> ObserveDatabases(const GlobalOptions& options,
                                                           bool with_main) {
  ASSIGN_OR_RETURN(const auto list, ClusterOf(options)->Databases(with_main));
  std::vector<std::future<DatabaseView>> asked;
  asked.reserve(list.size());
  for (const ListedDatabase& listed : list) {
    asked.push_back(std::async(std::launch::async, ViewOfDatabase, std::cref(listed)));
  }
  std::vector<DatabaseView> views;
  views.reserve(list.size());
  for (std::future<DatabaseView>& view : asked) views.push_back(view.get());
  return views;
}

void AddShardsToArchive(const std::vector<DatabaseView>& databases, v1::ArchiveProgress* archive) {
  for (const DatabaseView& database : databases) {
    if (!shard::IsShardName(database.name)) continue;
    const bool is_spare = database.archive.has_value()
                              ? !database.is_shard && database.archive->to().empty()
                              : database.state == "creating" || database.state == "dropping";
    if (!is_spare) admin::AddShardToArchive(database.name, database.archive, archive);
  }
}

nlohmann::ordered_json DatabasesJson(const std::vector<DatabaseView>& databases) {
  using Json = nlohmann::ordered_json;
  Json list = Json::array();
  for (const DatabaseView& database : databases) {
    const NodeState& writer = database.writer;
    list.push_back(
        {{"name", database.name},
         {"state", database.state},
         {"engine", database.engine.empty() ? Json() : Json(database.engine)},
         {"volume", database.volume == VolumeId() ? Json() : Json(FormatVolumeId(database.volume))},
         {"endpoints", database.endpoints},
         {"writer", writer.name.empty() ? Json()
                                        : Json{{"name", writer.name},
                                               {"listen", writer.listen},
                                               {"mysql", writer.mysql},
                                               {"http", writer.http},
                                               {"vdl", database.vdl}}}});
  }
  return list;
}

std::string DrawDatabases(const std::vector<DatabaseView>& databases) {
  int width = 8;
  for (const DatabaseView& database : databases) {
    width = std::max(width, static_cast<int>(database.name.size()));
  }
  const auto line = [width](const std::string& name, const std::string& state,
                            const std::string& engine, const std::string& volume,
                            const NodeState& writer) {
    const auto shown = [](const std::string& text) { return text.empty() ? "-" : text; };
    return absl::StrFormat("%-*s  %-9s  %-6s  %-16s  %-9s  %-21s  %s\n", width, name, state,
                           shown(engine), shown(volume), shown(writer.name), shown(writer.mysql),
                           shown(writer.http));
  };
  std::string text = line("database", "state", "engine", "volume",
                          {.name = "writer", .http = "HTTP", .mysql = "MySQL"});
  for (const DatabaseView& database : databases) {
    text +=
        line(database.name, database.state, database.engine,
             database.volume == VolumeId() ? "" : FormatVolumeId(database.volume), database.writer);
  }
  return text;
}

}  // namespace sextant::cli

// See database_views.h.
#include "cli/command/database_views.h"

#include <algorithm>
#include <future>
#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "cli/cluster/databases.h"
#include "client/admin/database_state.h"
#include "common/base/status.h"

namespace sextant::cli {
namespace {

DatabaseView ViewOfDatabase(const ClusterState& state) {
  DatabaseView view{.name = state.database.has_value() ? state.database->name : kMainDatabase,
                    .state = "stopped",
                    .volume = state.volume(),
                    .endpoints = state.ComputeAddresses()};
  if (state.database.has_value() && state.database->is_dropping) {
    view.state = "dropping";
    return view;
  }
  // Whoever answers at the address of a stopped node is not of this folder.
  std::vector<std::string> running;
  for (const NodeState& node : state.nodes) {
    if (node.is_compute() && StateOf(node.process) != ProcessState::kStopped) {
      running.push_back(node.listen);
    }
  }
  if (running.empty()) return view;
  const std::vector<admin::ComputeNodeAnswer> answers = admin::AskEach(running);
  const admin::DatabaseState observed = admin::StateOfDatabase(answers);
  view.state = observed.name;
  for (const admin::ComputeNodeAnswer& answer : answers) {
    if (answer.status.ok() && answer.status->volume() != 0)
      view.volume = VolumeId(answer.status->volume());
  }
  if (observed.writer == nullptr) return view;
  view.writer = *std::ranges::find(state.nodes, observed.writer->address, &NodeState::listen);
  view.vdl = observed.writer->status->vdl();
  return view;
}

}  // namespace

std::vector<DatabaseView> ObserveDatabases(const std::vector<ClusterState>& states) {
  std::vector<std::future<DatabaseView>> asked;
  asked.reserve(states.size());
  for (const ClusterState& state : states) {
    asked.push_back(std::async(std::launch::async, ViewOfDatabase, std::cref(state)));
  }
  std::vector<DatabaseView> views;
  views.reserve(states.size());
  for (std::future<DatabaseView>& view : asked) views.push_back(view.get());
  return views;
}

absl::StatusOr<std::vector<DatabaseView>> ObserveNamedDatabases(const std::string& dir) {
  ASSIGN_OR_RETURN(std::vector<DatabaseFolder> databases, LoadDatabases(dir));
  std::vector<ClusterState> states;
  states.reserve(databases.size());
  for (DatabaseFolder& database : databases) states.push_back(std::move(database.state));
  return ObserveDatabases(states);
}

nlohmann::ordered_json DatabasesJson(const std::vector<DatabaseView>& databases) {
  using Json = nlohmann::ordered_json;
  Json list = Json::array();
  for (const DatabaseView& database : databases) {
    const NodeState& writer = database.writer;
    list.push_back(
        {{"name", database.name},
         {"state", database.state},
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
                            const std::string& volume, const NodeState& writer) {
    const auto shown = [](const std::string& text) { return text.empty() ? "-" : text; };
    return absl::StrFormat("%-*s  %-9s  %-16s  %-9s  %-21s  %s\n", width, name, state,
                           shown(volume), shown(writer.name), shown(writer.mysql),
                           shown(writer.http));
  };
  std::string text =
      line("database", "state", "volume", {.name = "writer", .http = "HTTP", .mysql = "MySQL"});
  for (const DatabaseView& database : databases) {
    text +=
        line(database.name, database.state,
             database.volume == VolumeId() ? "" : FormatVolumeId(database.volume), database.writer);
  }
  return text;
}

}  // namespace sextant::cli

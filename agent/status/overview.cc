// See overview.h.
#include "agent/status/overview.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "agent/core/events.h"
#include "agent/core/records.h"
#include "agent/status/machines.h"
#include "status/table.h"

namespace sextant::cli {
namespace {

nlohmann::ordered_json RecordedDatabaseJson(const fleet::DatabaseRecord& database,
                                            const fleet::Reports& reports,
                                            const v1::PlacementReport* placement) {
  const std::vector<fleet::PlacedServer> nodes = fleet::ComputeNodesOf(database, reports);
  nlohmann::ordered_json json = {
      {"name", database.name()},
      {"state", absl::AsciiStrToLower(fleet::DatabaseRecord::State_Name(database.state()))},
      {"compute_nodes", 1 + database.readers() + database.read_only_readers()},
      {"serving", std::ranges::count_if(nodes, &fleet::PlacedServer::is_serving)},
      {"bytes", nullptr},
      {"writer", nullptr},
      {"archive", nullptr}};
  if (placement != nullptr) {
    const auto* const size = fleet::FindInOrder(placement->databases(), database.name());
    if (size != nullptr) json["bytes"] = size->bytes();
  }
  const std::vector<fleet::PlacedServer> writers = fleet::WritersOf(database, reports);
  const auto writer = std::ranges::min_element(
      writers, {}, [](const fleet::PlacedServer& node) { return node.machine->silence_ms(); });
  if (writer == writers.end()) return json;
  const fleet::ServerReport& server = *writer->server;
  json["writer"] = {{"name", server.name()},
                    {"machine", writer->machine->name()},
                    {"role", server.role()},
                    {"http", server.http()}};
  if (!server.has_archive()) return json;
  json["archive"] = {{"to", server.archive().to()},
                     {"is_restorable", server.archive().is_restorable()},
                     {"behind_seconds", server.archive().behind_seconds()},
                     {"trouble", server.archive().trouble()}};
  return json;
}

}  // namespace

nlohmann::ordered_json OverviewJson(const fleet::FleetState& state) {
  const v1::PlacementReport* const placement = fleet::PlacementOf(state);
  nlohmann::ordered_json databases = nlohmann::ordered_json::array();
  for (const fleet::DatabaseRecord& database : state.catalog().databases()) {
    databases.push_back(RecordedDatabaseJson(database, state.machines(), placement));
  }
  return {{"machines", MachinesJson(state)},
          {"databases", std::move(databases)},
          {"is_restoring", state.catalog().has_restore()},
          {"events", EventsJson(fleet::ReportedEvents(state.machines()))}};
}

std::string DrawEvents(const std::vector<v1::FleetEvent>& events) {
  if (events.empty()) return "no events\n";
  std::vector<TextRow> rows = {{"time (UTC)", "level", "event"}};
  for (const v1::FleetEvent& event : events) {
    rows.push_back({absl::FormatTime("%Y-%m-%d %H:%M:%S", absl::FromUnixMillis(event.at_ms()),
                                     absl::UTCTimeZone()),
                    event.is_trouble() ? "warning" : "info", event.text()});
  }
  return AlignedRows(rows);
}

nlohmann::ordered_json EventsJson(const std::vector<v1::FleetEvent>& events) {
  nlohmann::ordered_json list = nlohmann::ordered_json::array();
  for (const v1::FleetEvent& event : events) {
    list.push_back({{"at_ms", event.at_ms()},
                    {"subject", event.subject()},
                    {"text", event.text()},
                    {"trouble", event.is_trouble()}});
  }
  return list;
}

}  // namespace sextant::cli

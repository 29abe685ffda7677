// See machines.h.
#include "agent/status/machines.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "agent/core/access.h"
#include "agent/core/records.h"
#include "agent/core/reports.h"
#include "common/base/database.h"
#include "common/base/format.h"
#include "common/base/printable.h"
#include "common/base/text.h"
#include "status/table.h"

namespace sextant::cli {
namespace {

using fleet::MachineReport;
using fleet::ServerReport;

// Only the controller observes that.
bool IsMachineDrained(const fleet::FleetState& state, const fleet::MachineRecord& machine) {
  const v1::PlacementReport* const report = fleet::PlacementOf(state);
  return report != nullptr &&
         std::ranges::all_of(machine.storage_nodes(), [report](const std::string& name) {
           const v1::PlacementReport::Node* const node = fleet::FindNamed(report->nodes(), name);
           return node != nullptr && node->state() == v1::PlacementReport::Node::DRAINED;
         });
}

std::string MachineStateName(const fleet::FleetState& state, const MachineReport& machine) {
  if (!fleet::IsLive(machine)) {
    return fleet::IsDead(machine) ? "dead" : machine.was_heard() ? "silent" : "unknown";
  }
  const fleet::Catalog& catalog = state.catalog();
  const fleet::MachineRecord* const record = fleet::FindMachine(catalog, machine.name());
  const bool is_recorded =
      catalog.stamp().version() > 0 && record != nullptr && record->id() == machine.id();
  if (!is_recorded) return "joining";
  if (!fleet::IsDraining(catalog, machine.name())) return "up";
  return IsMachineDrained(state, *record) ? "drained" : "draining";
}

std::string ServerStateName(const MachineReport& machine, const ServerReport& server) {
  if (!fleet::IsLive(machine)) return "unknown";
  return server.state() == ServerReport::SERVING   ? "serving"
         : server.state() == ServerReport::RUNNING ? "waiting"
                                                   : "stopped";
}

std::string KindName(const ServerReport& server) {
  return absl::AsciiStrToLower(ServerReport::Kind_Name(server.kind()));
}

std::string ExpiryText(const MachineReport& machine) {
  if (!machine.has_certificate_expiry()) return "";
  return UtcText(absl::FromUnixSeconds(machine.certificate_expiry()));
}

std::string MachineTable(const fleet::FleetState& state) {
  std::vector<TextRow> rows = {
      {"machine", "zone", "state", "version", "disk free", "certificate until", "address"}};
  for (const MachineReport& machine : state.machines()) {
    const std::string expiry = ExpiryText(machine);
    rows.push_back(
        {machine.name(), machine.zone(), MachineStateName(state, machine), machine.version(),
         Text(SizeText(machine.disk_free_bytes()), " of ", SizeText(machine.disk_bytes())),
         expiry.substr(0, expiry.find('T')), machine.address()});
  }
  return AlignedRows(rows);
}

std::string ServerTable(const fleet::FleetState& state) {
  std::vector<TextRow> rows = {
      {"node", "machine", "role", "database", "state", "version", "address"}};
  for (const MachineReport& machine : state.machines()) {
    for (const ServerReport& server : machine.servers()) {
      const bool has_role = fleet::IsLive(machine) && !server.role().empty();
      rows.push_back({server.name(), machine.name(), has_role ? server.role() : KindName(server),
                      server.database(), ServerStateName(machine, server), server.version(),
                      server.kind() == ServerReport::EDGE ? server.mysql() : server.listen()});
    }
  }
  return AlignedRows(rows);
}

void AddWarningsOf(const MachineReport& machine, std::vector<std::string>* warnings) {
  if (!fleet::IsLive(machine)) {
    warnings->push_back(Text(machine.name(), " does not answer; its figures are from before"));
    return;
  }
  for (const std::string& trouble : machine.troubles()) {
    warnings->push_back(Text(machine.name(), ": ", trouble));
  }
  for (const ServerReport& server : machine.servers()) {
    if (!server.trouble().empty()) warnings->push_back(Text(server.name(), ": ", server.trouble()));
    if (server.crashes() > 0) {
      warnings->push_back(Text(server.name(), " has crashed ", server.crashes(),
                               server.crashes() == 1 ? " time" : " times", ": see its log on ",
                               machine.name(), server.last_exit().empty() ? "" : "; it ended with ",
                               server.last_exit()));
    }
  }
  if (std::ranges::any_of(machine.servers(), &ServerReport::needs_restart)) {
    warnings->push_back(Text(machine.name(),
                             " has new programs or flags, which its nodes get at "
                             "their next start: run `sextant cluster upgrade`"));
  }
}

std::string MachineWarnings(const fleet::FleetState& state) {
  std::vector<std::string> warnings;
  for (const MachineReport& machine : state.machines()) AddWarningsOf(machine, &warnings);
  const fleet::DatabaseRecord* const own = fleet::FindDatabase(state.catalog(), kCatalogDatabase);
  if (state.stamp().version() == 0 || own == nullptr) {
    warnings.emplace_back("the cluster has no catalog yet: run `sextant cluster init`");
  } else if (!fleet::HasCatalogWriter(state)) {
    warnings.emplace_back(
        "no writer of the catalog is seen, so nodes are not replaced, and a database that has lost "
        "all its compute nodes stays down. `sextant volume repair --database _catalog` says what "
        "it lacks");
  }
  if (own != nullptr && fleet::SignersOf(state).size() < 2 && !fleet::SignersToAdd(state).empty()) {
    warnings.emplace_back(
        "fewer than two machines have the authority's key, without which certificates are not "
        "renewed: run `sextant cluster init` with your tls folder");
  }
  std::string text;
  for (const std::string& warning : warnings) text += Text("warning: ", Printable(warning), "\n");
  return text;
}

nlohmann::ordered_json ServerJson(const MachineReport& machine, const ServerReport& server) {
  nlohmann::ordered_json json = {{"name", server.name()},
                                 {"kind", KindName(server)},
                                 {"state", ServerStateName(machine, server)},
                                 {"pid", server.pid()},
                                 {"version", server.version()},
                                 {"needs_restart", server.needs_restart()},
                                 {"crashes", server.crashes()},
                                 {"last_exit", server.last_exit()},
                                 {"trouble", server.trouble()},
                                 {"listen", server.listen()},
                                 {"metrics", server.metrics()},
                                 {"http", server.http()},
                                 {"mysql", server.mysql()}};
  if (server.kind() != ServerReport::COMPUTE) return json;
  json["database"] = server.database();
  json["role"] = fleet::IsLive(machine) ? server.role() : "";
  return json;
}

}  // namespace

std::string DrawMachines(const fleet::FleetState& state) {
  return MachineTable(state) + MachineWarnings(state);
}

std::string DrawMachinesAndServers(const fleet::FleetState& state) {
  return Text(MachineTable(state), "\n", ServerTable(state), MachineWarnings(state));
}

nlohmann::ordered_json MachinesJson(const fleet::FleetState& state) {
  using Json = nlohmann::ordered_json;
  Json machines = Json::array();
  for (const MachineReport& machine : state.machines()) {
    Json nodes = Json::array();
    for (const ServerReport& server : machine.servers())
      nodes.push_back(ServerJson(machine, server));
    const std::string expiry = ExpiryText(machine);
    machines.push_back({{"name", machine.name()},
                        {"zone", machine.zone()},
                        {"state", MachineStateName(state, machine)},
                        {"version", machine.version()},
                        {"address", machine.address()},
                        {"disk_bytes", machine.disk_bytes()},
                        {"disk_free_bytes", machine.disk_free_bytes()},
                        {"certificate_expiry", expiry.empty() ? Json() : Json(expiry)},
                        {"signs", machine.can_sign()},
                        {"troubles", machine.troubles()},
                        {"nodes", std::move(nodes)}});
  }
  return machines;
}

}  // namespace sextant::cli

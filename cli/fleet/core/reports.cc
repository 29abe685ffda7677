// See reports.h.
#include "cli/fleet/core/reports.h"

#include <algorithm>

#include "cli/fleet/core/records.h"

namespace sextant::fleet {

bool IsLive(const MachineReport& machine) {
  return machine.was_heard() && absl::Milliseconds(machine.silence_ms()) < kLiveWithin;
}

bool IsDead(const MachineReport& machine) {
  return absl::Milliseconds(machine.silence_ms()) >= kDeadAfter;
}

const MachineReport* ReportOf(const Catalog& catalog, const Reports& reports,
                              const std::string& machine) {
  const MachineRecord* const record = FindMachine(catalog, machine);
  const MachineReport* const report = FindInOrder(reports, machine);
  const bool fits = record != nullptr && report != nullptr && record->zone() == report->zone();
  return fits ? report : nullptr;
}

std::vector<PlacedServer> StorageNodesOf(const Catalog& catalog, const Reports& reports) {
  std::vector<PlacedServer> nodes;
  for (const MachineRecord& record : catalog.machines()) {
    const MachineReport* const machine = ReportOf(catalog, reports, record.name());
    if (machine == nullptr) continue;
    for (const ServerReport& server : machine->servers()) {
      const bool is_recorded = std::ranges::count(record.storage_nodes(), server.name()) > 0;
      if (server.kind() == ServerReport::STORAGE && is_recorded)
        nodes.push_back({machine, &server});
    }
  }
  return nodes;
}

std::vector<PlacedServer> EdgesOf(const Catalog& catalog, const Reports& reports) {
  std::vector<PlacedServer> edges;
  for (const MachineReport& machine : reports) {
    if (ReportOf(catalog, reports, machine.name()) == nullptr) continue;
    for (const ServerReport& server : machine.servers()) {
      if (server.kind() == ServerReport::EDGE) edges.push_back({&machine, &server});
    }
  }
  return edges;
}

std::vector<PlacedServer> ComputeNodesOf(const DatabaseRecord& database, const Reports& reports) {
  std::vector<PlacedServer> nodes;
  for (const Assignment& assignment : database.compute_nodes()) {
    const MachineReport* const machine = FindInOrder(reports, assignment.machine());
    if (machine == nullptr) continue;
    for (const ServerReport& server : machine->servers()) {
      if (server.kind() == ServerReport::COMPUTE && server.volume() == database.volume() &&
          server.name() == assignment.node()) {
        nodes.push_back({machine, &server});
      }
    }
  }
  return nodes;
}

std::vector<std::string> AddressesOf(const std::vector<PlacedServer>& servers) {
  std::vector<std::string> addresses;
  addresses.reserve(servers.size());
  for (const PlacedServer& each : servers) addresses.push_back(each.server->listen());
  return addresses;
}

}  // namespace sextant::fleet

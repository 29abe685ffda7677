// See reports.h.
#include "agent/core/reports.h"

#include <algorithm>
#include <set>
#include <utility>

#include "agent/core/records.h"
#include "common/base/database.h"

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
  for (const Assignment& node : database.compute_nodes()) {
    if (const auto server = ServerOf(database, node, reports)) nodes.push_back(*server);
  }
  return nodes;
}

std::optional<PlacedServer> ServerOf(const DatabaseRecord& database, const Assignment& node,
                                     const Reports& reports) {
  const MachineReport* const machine = FindInOrder(reports, node.machine());
  if (machine == nullptr) return std::nullopt;
  for (const ServerReport& server : machine->servers()) {
    if (server.kind() == ServerReport::COMPUTE && server.volume() == database.volume() &&
        server.name() == node.node()) {
      return PlacedServer{machine, &server};
    }
  }
  return std::nullopt;
}

std::vector<PlacedServer> WritersOf(const DatabaseRecord& database, const Reports& reports,
                                    absl::Duration heard_within) {
  std::vector<PlacedServer> nodes = ComputeNodesOf(database, reports);
  std::erase_if(nodes, [heard_within](const PlacedServer& node) {
    return !node.is_open() || absl::Milliseconds(node.machine->silence_ms()) >= heard_within;
  });
  return nodes;
}

bool HasCatalogWriter(const FleetState& state) {
  const DatabaseRecord* const own = FindDatabase(state.catalog(), kCatalogDatabase);
  return own != nullptr && !WritersOf(*own, state.machines()).empty();
}

std::vector<std::string> HoldersOf(const DatabaseRecord& database, const Catalog& catalog,
                                   const Reports& reports) {
  std::set<std::string> names;
  for (const MachineReport& machine : reports) {
    for (const ServerReport& server : machine.servers()) {
      if (std::ranges::binary_search(server.volumes(), database.volume()))
        names.insert(server.name());
    }
  }
  for (const uint32_t index : std::set(database.copysets().begin(), database.copysets().end())) {
    if (std::cmp_greater_equal(index, catalog.copysets_size())) continue;
    for (const auto& member : catalog.copysets(static_cast<int>(index)).members()) {
      names.insert(member.node());
    }
  }
  if (database.copysets().empty()) {
    for (const v1::Founder& founder : database.founders()) names.insert(founder.node());
  }
  return {names.begin(), names.end()};
}

const v1::PlacementReport* PlacementOf(const FleetState& state) {
  return PlacementOf(state.machines());
}

// For a moment after a failover of the catalog, two machines have one.
const v1::PlacementReport* PlacementOf(const Reports& reports) {
  const MachineReport* newest = nullptr;
  for (const MachineReport& machine : reports) {
    if (!machine.has_placement() || !IsLive(machine)) continue;
    if (newest == nullptr || IsNewer(machine.placement().stamp(), newest->placement().stamp()) ||
        (!IsNewer(newest->placement().stamp(), machine.placement().stamp()) &&
         machine.silence_ms() < newest->silence_ms())) {
      newest = &machine;
    }
  }
  return newest == nullptr ? nullptr : &newest->placement();
}

std::vector<std::string> AddressesOf(const std::vector<PlacedServer>& servers) {
  std::vector<std::string> addresses;
  addresses.reserve(servers.size());
  for (const PlacedServer& each : servers) addresses.push_back(each.server->listen());
  return addresses;
}

}  // namespace sextant::fleet

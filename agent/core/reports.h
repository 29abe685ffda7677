// What the machines' reports say, read together with a catalog. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "agent/core/catalog.h"

namespace sextant::fleet {

// In the order of their names.
using Reports = google::protobuf::RepeatedPtrField<MachineReport>;

// Agents exchange reports every second. These times only decide where work goes.
inline constexpr absl::Duration kLiveWithin = absl::Seconds(10);
inline constexpr absl::Duration kDeadAfter = absl::Seconds(30);
// An agent replaces nodes only while it hears machines of this many zones. If it hears one zone
// alone, it is more likely cut off than the other zones are dead.
inline constexpr size_t kLeastLiveZones = 2;

bool IsLive(const MachineReport& machine);
bool IsDead(const MachineReport& machine);

// The report of a machine of the catalog; null if there is none.
const MachineReport* ReportOf(const Catalog& catalog, const Reports& reports,
                              const std::string& machine);

// A server, and the machine that reports it.
struct PlacedServer {
  const MachineReport* machine;
  const ServerReport* server;

  // Whether that is observed now.
  bool is_serving() const { return IsLive(*machine) && server->state() == ServerReport::SERVING; }
  bool is_open() const { return is_serving() && server->is_open(); }
};

// These list only what both the catalog and a report have, whether it runs or not.
std::vector<PlacedServer> StorageNodesOf(const Catalog& catalog, const Reports& reports);
std::vector<PlacedServer> EdgesOf(const Catalog& catalog, const Reports& reports);
std::vector<PlacedServer> ComputeNodesOf(const DatabaseRecord& database, const Reports& reports);
// Nothing if its machine does not report it.
std::optional<PlacedServer> ServerOf(const DatabaseRecord& database, const Assignment& node,
                                     const Reports& reports);

// Returns the compute nodes that report the volume open, and were heard within that time. Just
// after a failover there can be two, because the dead machine's last report still claims a writer.
std::vector<PlacedServer> WritersOf(const DatabaseRecord& database, const Reports& reports,
                                    absl::Duration heard_within = kLiveWithin);
bool HasCatalogWriter(const FleetState& state);

// The storage nodes that have a segment of the database or are to get one, in order.
std::vector<std::string> HoldersOf(const DatabaseRecord& database, const Catalog& catalog,
                                   const Reports& reports);

// What the controller has last seen. Null if no live machine reports that.
const v1::PlacementReport* PlacementOf(const FleetState& state);
const v1::PlacementReport* PlacementOf(const Reports& reports);

std::vector<std::string> AddressesOf(const std::vector<PlacedServer>& servers);

}  // namespace sextant::fleet

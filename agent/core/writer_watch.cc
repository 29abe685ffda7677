// See writer_watch.h.
#include "agent/core/writer_watch.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "common/protocol/node_state.h"

namespace sextant::fleet {

std::vector<PlacedServer> WriterWatch::Step(const Catalog& catalog, const Reports& reports,
                                            Instant now) {
  const std::map<uint64_t, Instant> before = std::exchange(unwatched_since_, {});
  std::set<std::string> live_zones;
  for (const MachineReport& machine : reports) {
    if (IsLive(machine)) live_zones.insert(machine.zone());
  }
  std::vector<PlacedServer> readers;
  if (live_zones.size() < kLeastLiveZones || !catalog.other_regions().empty()) return readers;
  for (const DatabaseRecord& database : catalog.databases()) {
    std::vector<PlacedServer> nodes = ComputeNodesOf(database, reports);
    std::erase_if(nodes, [](const PlacedServer& node) { return !IsLive(*node.machine); });
    const auto leads = [](const PlacedServer& node) {
      return IsVolumeOwnerRole(ParseRole(node.server->role()));
    };
    const auto next = std::ranges::find_if(
        nodes, [](const PlacedServer& node) { return node.server->could_lead(); });
    if (next == nodes.end() || std::ranges::any_of(nodes, leads)) continue;
    const Instant since = before.contains(database.volume()) ? before.at(database.volume()) : now;
    if (now - since >= kPromoteAfter) {
      readers.push_back(*next);
    } else {
      unwatched_since_[database.volume()] = since;
    }
  }
  return readers;
}

}  // namespace sextant::fleet

// See cut_off_watch.h.
#include "cli/fleet/core/cut_off_watch.h"

#include <algorithm>
#include <utility>

#include "common/protocol/node_state.h"

namespace sextant::fleet {
namespace {

bool IsCutOffFrom(const v1::PgProgress& pg, const Observations& observations) {
  int reached = 0, reachable = 0;
  for (const v1::MemberProgress& member : pg.members()) {
    const bool is_down = ParseMemberState(member.state()) == MemberState::kDown;
    reached += is_down ? 0 : 1;
    reachable += observations.usage.contains(member.node()) ? 1 : 0;
  }
  return reached < quorum::kWriteQuorum && reachable >= quorum::kWriteQuorum;
}

}  // namespace

std::vector<PlacedServer> CutOffWatch::Step(const FleetState& state,
                                            const Observations& observations, Instant now) {
  const std::map<uint64_t, Instant> before = std::exchange(cut_off_since_, {});
  const MachineRecord* const own = FindMachine(state.catalog(), state.sender());
  std::vector<PlacedServer> promoted;
  if (own == nullptr || !state.catalog().other_regions().empty()) return promoted;
  const auto is_cut_off = [&](const v1::PgProgress& pg) { return IsCutOffFrom(pg, observations); };
  for (const DatabaseRecord& database : state.catalog().databases()) {
    const auto leader = observations.leaders.find(database.volume());
    if (leader == observations.leaders.end()) continue;
    if (std::ranges::none_of(leader->second.status.pgs(), is_cut_off)) continue;
    std::vector<PlacedServer> readers = ComputeNodesOf(database, state.machines());
    std::erase_if(readers, [](const PlacedServer& node) {
      return !node.is_serving() || !node.server->could_lead();
    });
    const Instant since = before.contains(database.volume()) ? before.at(database.volume()) : now;
    if (now - since < kTimeout || readers.empty()) {
      cut_off_since_[database.volume()] = since;
      continue;
    }
    promoted.push_back(*std::ranges::min_element(readers, {}, [own](const PlacedServer& node) {
      return std::pair(node.machine->name() != own->name(), node.machine->zone() != own->zone());
    }));
  }
  return promoted;
}

}  // namespace sextant::fleet

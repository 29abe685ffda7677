// See refusal_check.h.
#include "tests/simulation/check/refusal_check.h"

#include <algorithm>
#include <map>

namespace sextant::simulation {
namespace {

bool MayLackACommit(const DurableIndex& index, const StorageHosts& nodes, PgId pg,
                    const volume::Membership& members) {
  std::map<quorum::Slot, protocol::SegmentStatus> statuses;
  Lsn held;
  Lsn durable;
  for (const quorum::Slot slot : members.ActiveSlots()) {
    const StorageHost& node = *nodes[index.nodes.at(members.members[slot].node)];
    if (!node.is_up()) continue;
    for (const protocol::SegmentStatus& status : node.Statuses()) {
      if (status.segment.pg != pg || status.slot != slot) continue;
      statuses[slot] = status;
      held = std::max(held, status.scl);
      durable = std::max(durable, status.pg_lsn_at_vdl);
    }
  }
  quorum::SlotSet never_had_more;
  for (const auto& [slot, status] : statuses) {
    if (status.may_have_had <= held) never_had_more.Insert(slot);
  }
  return durable > held || !HasOfEverySet(members, never_had_more, quorum::kReadQuorum);
}

}  // namespace

void CheckRefusal(Facts* facts, const StorageHosts& nodes, const std::string& waits_for) {
  if (waits_for.find("--accept-loss") == std::string::npos) return;
  facts->sim.Count(Rare::kLossReported);
  const DurableIndex& index = facts->index;
  for (PgId pg(0); index.HasMembers(pg); pg = pg.Next()) {
    for (const volume::Membership* members : {&index.InEffect(pg), &index.Newest(pg)}) {
      if (MayLackACommit(index, nodes, pg, *members)) return;
    }
  }
  facts->sim.Violate("I12", "recovery refuses although no commit can be missing: ", waits_for);
}

}  // namespace sextant::simulation

// See mirror_checker.h.
#include "tests/simulation/check/mirror_checker.h"

#include <set>

namespace sextant::simulation {

void MirrorChecker::Published(int /*reader*/, VolumeEpoch /*epoch*/, Lsn vdl) {
  if (!facts_.do_mirrors_change_members || vdl <= shown_) return;
  std::set<PgId> moved;
  const auto& records = facts_.history.records();
  for (auto it = records.upper_bound(shown_); it != records.end() && it->first <= vdl; ++it) {
    if (facts_.history.IsAnnulled(it->first, it->second.epoch)) continue;
    const PgId pg = facts_.geometry.PgOf(it->second.page);
    tails_[pg] = it->first;
    moved.insert(pg);
  }
  shown_ = vdl;
  for (const PgId pg : moved) CheckHeld(pg);
}

void MirrorChecker::Durable(NodeNo /*node*/, const storage::StoreWrite& write) {
  for (const storage::SegmentState& state : write.states) {
    if (tails_.contains(state.segment.pg)) CheckHeld(state.segment.pg);
  }
}

void MirrorChecker::CheckHeld(PgId pg) {
  const volume::Membership& members = facts_.index.InEffect(pg);
  const quorum::SlotSet holders = facts_.index.Holders(pg, members, tails_[pg]);
  if (holders.Intersect(members.base).size() >= quorum::kWriteQuorum) return;
  sim_.Violate("I10", "a mirror has shown LSN ", tails_[pg], ", which is on ",
               holders.Intersect(members.base).size(), " members of pg ", pg, " in membership ",
               volume::FormatMembershipEpoch(members.epoch));
}

}  // namespace sextant::simulation

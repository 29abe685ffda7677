// See last_look.h.
#include "tests/simulation/run/last_look.h"

#include <algorithm>
#include <map>
#include <utility>

namespace sextant::simulation {

namespace {

void AskPages(CheckSuite* checks, StorageHost* host, NodeNo node,
              const protocol::ReadPagesRequest& request, Instant healed_by) {
  const bool is_last = checks->facts().sim.loop.now() >= healed_by;
  host->ReadPages(request, [=](const auto& reply) {
    Sim& sim = checks->facts().sim;
    // Copies of records may be damaged that nobody has read since. Each read finds one of them.
    if (absl::IsDataLoss(reply.status()) && !is_last) {
      const absl::Duration pause =
          std::clamp(healed_by - sim.loop.now(), absl::ZeroDuration(), LastLook::kHealing / 5);
      return sim.loop.After(pause, kWorld,
                            [=] { AskPages(checks, host, node, request, healed_by); });
    }
    if (!reply.ok()) {
      return sim.Violate("I7", "node ", node, ": ", View(reply.status().message()));
    }
    for (size_t i = 0; i < request.pages.size(); ++i) {
      checks->PageRead(0, request.epoch, request.pages[i], request.read_point, reply->pages[i]);
    }
  });
}

}  // namespace

std::vector<MemberAt> MembersWithDisks(const DurableIndex& index,
                                       const compute::WriterVolume& volume) {
  std::vector<MemberAt> members;
  // Groups beyond the volume are left over from a growth that was never finished.
  for (PgId pg(0); pg.value() < volume.geometry().pg_count && index.HasMembers(pg);
       pg = pg.Next()) {
    const volume::Membership& membership = index.InEffect(pg);
    for (const quorum::Slot slot : membership.ActiveSlots()) {
      const DurableIndex::Copy* copy = index.CopyOf(pg, membership, slot);
      if (copy == nullptr || copy->is_wiped) continue;
      members.push_back({pg, slot, index.nodes.at(membership.members[slot].node)});
    }
  }
  return members;
}

bool HaveAll(DurableIndex* index, const StorageHosts& nodes, const compute::WriterVolume& volume) {
  const compute::WriterProgress progress = volume.status().progress;
  return std::ranges::all_of(MembersWithDisks(*index, volume), [&](const MemberAt& member) {
    if (member.pg.value() >= progress.pgs.size() || index->IsInjured(member.node, member.pg)) {
      return false;
    }
    StorageHost& node = *nodes[member.node];
    const auto statuses = node.Statuses();
    const auto own = std::ranges::find_if(
        statuses, [&](const auto& status) { return status.segment.pg == member.pg; });
    return own != statuses.end() && own->epoch == volume.epoch() &&
           own->scl == progress.pgs[member.pg.value()].last_lsn && !own->is_damaged &&
           !node.disk().HasDamagedPage(own->segment);
  });
}

LastLook::LastLook(CheckSuite* checks, const StorageHosts* nodes, std::vector<MemberAt> members,
                   const compute::WriterVolume& volume)
    : checks_(*checks),
      facts_(checks->facts()),
      nodes_(*nodes),
      members_(std::move(members)),
      volume_(volume.volume()),
      epoch_(volume.epoch()),
      vdl_(volume.vdl()),
      progress_(volume.status().progress) {}

void LastLook::CheckCopies() {
  std::map<PgId, Lsn> last;
  for (const auto& [lsn, record] : facts_.history.records()) {
    if (lsn > vdl_ || facts_.history.IsAnnulled(lsn, record.epoch)) continue;
    const PgId pg = facts_.geometry.PgOf(record.page);
    last[pg] = lsn;
    for (const MemberAt& member : members_) {
      if (member.pg != pg) continue;
      const DurableIndex::Copy& copy = facts_.index.copies().at({member.node, pg});
      const auto held = copy.records.find(lsn);
      if (held != copy.records.end() && !held->second.is_injured) continue;
      if (lsn <= copy.log_start()) continue;  // its pages hold it
      facts_.sim.Violate("I15", "LSN ", lsn, " of pg ", pg, " is not on node ", member.node,
                         "'s disk");
    }
  }
  for (const MemberAt& member : members_) {
    for (const protocol::SegmentStatus& status : nodes_[member.node]->Statuses()) {
      if (status.segment.pg != member.pg || status.scl == last[member.pg]) continue;
      facts_.sim.Violate("I15", "node ", member.node, " pg ", member.pg, " has SCL ", status.scl,
                         ", the last LSN is ", last[member.pg]);
    }
  }
}

void LastLook::CheckPages() {
  for (NodeNo node = 0; node < static_cast<NodeNo>(nodes_.size()); ++node) {
    checks_.collections().CheckPagesAtRest(node);
  }
  const uint64_t pages = facts_.geometry.pages_per_pg;
  for (const auto& [pg, slot, node] : members_) {
    protocol::ReadPagesRequest request{.segment = {volume_, pg},
                                       .epoch = epoch_,
                                       .read_point = vdl_,
                                       .pg_lsn = progress_.pgs[pg.value()].last_lsn};
    for (uint64_t i = 0; i < pages; ++i) request.pages.push_back(PageNo(pg.value() * pages + i));
    AskPages(&checks_, nodes_[node].get(), node, request, facts_.sim.loop.now() + kHealing);
  }
}

}  // namespace sextant::simulation

// The part of Writer (writer.h) that knows whose disks are full, and what may still be appended.
#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <tuple>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "common/protocol/reported_room.h"
#include "compute-node/writer/writer.h"

namespace sextant::compute {
namespace {

// Work that waits for room says so again within this time.
constexpr absl::Duration kWantLifetime = absl::Seconds(2);

// How many of the pages lie in each group. Without pages, every group counts once.
std::map<PgId, uint64_t> PagesByGroup(const std::vector<PageNo>& pages,
                                      const volume::Geometry& geometry) {
  std::map<PgId, uint64_t> counts;
  for (const PageNo page : pages) {
    if (geometry.Contains(page)) ++counts[geometry.PgOf(page)];
  }
  for (uint32_t pg = 0; pages.empty() && pg < geometry.pg_count; ++pg) counts[PgId(pg)] = 1;
  return counts;
}

}  // namespace

// A node needs room for its share of the pages. Only the last group that is written grows, so a
// database can grow on other nodes while those of its first page are nearly full.
Writer::Shortage Writer::FindShortage(uint64_t bytes, RoomUse use,
                                      const std::vector<PageNo>& pages) const {
  const uint64_t kept = options_.room_kept_bytes, unacked = buffer_.unacked_bytes();
  Shortage shortage;
  if (!members_.IsRoomShort() && RoomNeeded(bytes + unacked, use, kept) <= protocol::kPlentyOfRoom)
    return shortage;
  const std::map<PgId, uint64_t> groups = PagesByGroup(pages, geometry());
  const uint64_t total = pages.empty() ? groups.size() : pages.size();
  std::map<std::string_view, uint64_t> shares;  // of `total`, by node
  for (const auto& [pg, count] : groups) {
    for (const quorum::Slot slot : MembershipOf(pg).ActiveSlots())
      shares[NodeAt({pg, slot})] += count;
  }
  for (const auto& group : groups) {
    const PgId pg = group.first;
    const bool is_inner = !pages.empty() && pg != groups.rbegin()->first;
    const RoomUse use_here = use == RoomUse::kGrows && is_inner ? RoomUse::kReuses : use;
    quorum::SlotSet able;
    std::set<std::string> full;
    std::set<std::tuple<uint64_t, quorum::Slot, uint64_t>> held;  // by the room that they lack
    for (const quorum::Slot slot : MembershipOf(pg).ActiveSlots()) {
      if (!members_.IsUp({pg, slot})) continue;
      const std::string& node = NodeAt({pg, slot});
      const protocol::RoomReport* const report = ReportOf(node);
      const uint64_t share = bytes / total * std::min(shares[node], total),
                     room = members_.room({pg, slot});
      const uint64_t needed = RoomNeeded(share + unacked, use_here, kept,
                                         report ? std::optional(report->log_bytes) : std::nullopt);
      room >= needed ? able.Insert(slot) : void(full.insert(node));
      // The margins cover the newest log, and what others write meanwhile.
      if (room < needed && report && room + report->reclaimable_bytes >= needed + kept)
        held.emplace(needed - room, slot, needed + kept / 2);
    }
    const quorum::QuorumSets sets = MembershipOf(pg).Sets();
    if (sets.IsWriteQuorum(able)) continue;
    shortage.full.merge(full);
    for (const auto& [lack, slot, wanted] : held) {
      if (sets.IsWriteQuorum(able)) break;
      shortage.wanted[NodeAt({pg, slot})] = wanted;
      able.Insert(slot);
    }
    shortage.is_held &= sets.IsWriteQuorum(able);
  }
  return shortage;
}

absl::Status Writer::RefusalFor(const Shortage& shortage, RoomUse use) const {
  if (shortage.full.empty()) return absl::OkStatus();
  std::string text =
      Text("no space on the disks of ", std::string(absl::StrJoin(shortage.full, ", ")),
           use == RoomUse::kFrees ? ": free some there, or delete less at a time"
                                  : ": free some there, or delete rows");
  const protocol::RoomReport* const report = ReportOf(*shortage.full.begin());
  if (report && report->log_bytes > options_.room_kept_bytes &&
      report->largest_holder != volume_.descriptor.volume) {
    text += Text("; another database, with volume ", FormatVolumeId(report->largest_holder),
                 ", holds most of the log there");
  }
  return NoRoomError(text, shortage.is_held);
}

absl::Status Writer::CheckRoom(uint64_t bytes, RoomUse use,
                               const std::vector<PageNo>& pages) const {
  return RefusalFor(FindShortage(bytes, use, pages), use);
}

absl::Status Writer::MakeRoom(uint64_t bytes, RoomUse use, const std::vector<PageNo>& pages) {
  Shortage shortage = FindShortage(bytes, use, pages);
  if (!shortage.is_held) shortage.wanted.clear();
  // Otherwise further holds would end for the room that the admitted work takes.
  for (auto& [node, disk] : disks_) {
    Want& want = use == RoomUse::kCopies ? disk.copy : disk.commit;
    if (shortage.full.empty() && bytes >= want.work_bytes) want = {};
  }
  for (const auto& [node, room] : shortage.wanted) {
    Disk& disk = disks_.at(node);
    Want& want = use == RoomUse::kCopies ? disk.copy : disk.commit;
    if (room >= want.At(now_)) want = {room, bytes, now_ + kWantLifetime};
    disk.ask_at = now_;
  }
  return RefusalFor(shortage, use);
}

const protocol::RoomReport* Writer::ReportOf(const std::string& node) const {
  const auto disk = disks_.find(node);
  return disk != disks_.end() && disk->second.report ? &*disk->second.report : nullptr;
}

void Writer::AskForFloors(const protocol::HoldStarts& holds) {
  std::erase_if(disks_, [this](const auto& entry) {
    const MemberAddress member = entry.second.member;
    return is_fenced_ || NodeAt(member) != entry.first || !members_.IsReachable(member);
  });
  for (auto& [node, disk] : disks_) {
    if (now_ < disk.ask_at && !members_.IsRoomShort(disk.member)) continue;
    disk.ask_at = now_ + options_.retry_interval;
    protocol::EpochProbe probe = ProbeFor(disk.member.pg);
    probe.room = {options_.room_kept_bytes, vdl(), holds, disk.commit.At(now_), disk.copy.At(now_)};
    output_.probes.push_back({disk.member, probe});
  }
}

// The budget of the quorum's disks counts, because commits go on without one or two full members.
// Ending holds would not help a group that has no quorum.
protocol::HoldFloors Writer::Floors(const std::function<Lsn(uint64_t)>& oldest_within) const {
  protocol::HoldFloors floors;
  for (const auto& [node, disk] : disks_) {
    if (!disk.report) continue;
    floors.commit = std::max(floors.commit, disk.report->floors.commit);
    floors.optional = std::max(floors.optional, disk.report->floors.optional);
  }
  const auto demand_of = [&](MemberAddress member) -> protocol::HoldFloors {
    if (const protocol::RoomReport* const report = ReportOf(NodeAt(member))) return report->floors;
    const auto budget = protocol::LogBudget::For(members_.room(member), options_.room_kept_bytes);
    return {oldest_within(budget.for_members), oldest_within(budget.for_reads)};
  };
  for (PgId pg(0); members_.IsRoomShort() && pg.value() < changers_.size(); pg = pg.Next()) {
    // The quorum needs a member that is behind or full only if the others are too few.
    std::vector<std::tuple<bool, bool, Lsn, Lsn>> demands;
    for (const quorum::Slot slot : MembershipOf(pg).ActiveSlots()) {
      const MemberAddress member{pg, slot};
      if (!members_.IsReachable(member)) continue;
      const protocol::HoldFloors demand = demand_of(member);
      demands.emplace_back(members_.IsBehind(member), !members_.IsGood(member), demand.reads,
                           demand.members);
    }
    if (demands.size() < quorum::kWriteQuorum) continue;
    std::ranges::sort(demands);
    demands.resize(quorum::kWriteQuorum);
    for (const auto& [is_behind, is_full, reads, members] : demands) {
      floors.reads = std::max(floors.reads, reads);
      floors.members = std::max(floors.members, members);
    }
  }
  return floors;
}

std::set<std::string> Writer::LimitMemberHolds(Lsn floor) {
  std::set<std::string> nodes = members_.LimitHolds(floor);
  counters_.ended_member_holds += nodes.size();
  return nodes;
}

void Writer::LimitReadHolds(Lsn floor) {
  ++counters_.ended_read_holds;
  EndReadPointsBelow(floor);
}

}  // namespace sextant::compute

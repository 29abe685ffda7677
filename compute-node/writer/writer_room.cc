// The part of Writer (writer.h) that knows whose disks are full, and what may still be appended.
#include <algorithm>
#include <map>
#include <set>
#include <string_view>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "common/protocol/reported_room.h"
#include "compute-node/writer/writer.h"

namespace sextant::compute {
namespace {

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
absl::Status Writer::CheckRoom(uint64_t bytes, RoomUse use,
                               const std::vector<PageNo>& pages) const {
  const auto needed = [this](uint64_t share, RoomUse its_use) {
    return RoomNeeded(share + buffer_.unacked_bytes(), its_use, options_.room_kept_bytes);
  };
  if (!members_.IsRoomShort() && needed(bytes, use) <= protocol::kPlentyOfRoom)
    return absl::OkStatus();
  const std::map<PgId, uint64_t> groups = PagesByGroup(pages, geometry());
  const uint64_t total = pages.empty() ? groups.size() : pages.size();
  std::map<std::string_view, uint64_t> shares;  // of `total`, by node
  for (const auto& [pg, count] : groups) {
    for (const quorum::Slot slot : MembershipOf(pg).ActiveSlots())
      shares[NodeAt({pg, slot})] += count;
  }
  std::set<std::string> full;
  for (const auto& group : groups) {
    const PgId pg = group.first;
    const bool is_inner = !pages.empty() && pg != groups.rbegin()->first;
    const RoomUse use_here = use == RoomUse::kGrows && is_inner ? RoomUse::kReuses : use;
    quorum::SlotSet able;
    std::vector<std::string> unable;
    for (const quorum::Slot slot : MembershipOf(pg).ActiveSlots()) {
      const MemberAddress member{pg, slot};
      if (!members_.IsUp(member)) continue;
      const uint64_t share = bytes / total * std::min(shares[NodeAt(member)], total);
      if (members_.room(member) >= needed(share, use_here)) {
        able.Insert(slot);
      } else {
        unable.push_back(NodeAt(member));
      }
    }
    if (!MembershipOf(pg).Sets().IsWriteQuorum(able)) full.insert(unable.begin(), unable.end());
  }
  if (full.empty()) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      Text("no space on the disks of ", std::string(absl::StrJoin(full, ", ")),
           use == RoomUse::kFrees ? ": free some there, or delete less at a time"
                                  : ": free some there, or delete rows"));
}

// The quorum's room counts, because commits go on without one or two full members. Ending holds
// would not help a group that has no quorum.
LogBudget Writer::Budget() const {
  uint64_t least = UINT64_MAX;
  for (PgId pg(0); members_.IsRoomShort() && pg.value() < changers_.size(); pg = pg.Next()) {
    std::vector<quorum::Slot> slots = MembershipOf(pg).ActiveSlots();
    std::erase_if(slots, [&](quorum::Slot slot) { return !members_.IsReachable({pg, slot}); });
    if (slots.size() < quorum::kWriteQuorum) continue;
    const auto room = [&](quorum::Slot slot) { return members_.room({pg, slot}); };
    // The quorum needs a member that is behind only if the others are too few.
    std::ranges::sort(slots, std::greater(), [&](quorum::Slot slot) {
      return std::pair(!members_.IsBehind({pg, slot}), room(slot));
    });
    for (int i = 0; i < quorum::kWriteQuorum; ++i) least = std::min(least, room(slots[i]));
  }
  return LogBudget::For(least < protocol::kPlentyOfRoom ? least : UINT64_MAX,
                        options_.room_kept_bytes);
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

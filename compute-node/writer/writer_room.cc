// The part of Writer (writer.h) that knows whose disks are full, and what may still be appended.
#include <algorithm>
#include <map>
#include <set>
#include <string_view>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "compute-node/writer/writer.h"

namespace sextant::compute {
namespace {

// Below twice this the volume's contents may not grow, below this only little is written, in
// proportion to what is left: a row can always be deleted. What frees pages may take all.
constexpr uint64_t kRoomKept = 32ull << 20;
constexpr uint64_t kShareOfRoom = 512;

uint64_t RoomNeeded(uint64_t bytes, RoomUse use) {
  const uint64_t taken = 2 * bytes;  // by a write-ahead log and by a table, until it is collected
  switch (use) {
    case RoomUse::kFrees:
      return taken;
    case RoomUse::kReuses:
      return taken + std::min(kRoomKept, kShareOfRoom * bytes);
    case RoomUse::kGrows:
      return taken + 2 * kRoomKept;
  }
  return taken;
}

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
  if (!sessions_.IsRoomShort()) return absl::OkStatus();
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
      if (!sessions_.IsUp(member)) continue;
      const uint64_t share = bytes / total * std::min(shares[NodeAt(member)], total);
      if (sessions_.room(member) >= RoomNeeded(share + buffer_.unacked_bytes(), use_here)) {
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

// A member whose disk is full may well be streaming: what frees room is taken.
MemberState Writer::ShownState(MemberAddress member) const {
  if (sessions_.IsLost(member)) return MemberState::kLost;
  const MemberState state = Member(member).state;
  if (ahead_.Contains(member)) return MemberState::kAhead;
  if (admissions_.Awaits(member) && state == MemberState::kDamaged) return MemberState::kCopied;
  const bool may_be_full = state == MemberState::kStreaming || state == MemberState::kRaisingEpoch;
  const bool is_full = sessions_.room(member) < RoomNeeded(0, RoomUse::kGrows);
  return may_be_full && is_full ? MemberState::kNoSpace : state;
}

}  // namespace sextant::compute

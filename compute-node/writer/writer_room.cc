// The part of Writer (writer.h) that knows whose disks are full, and what may still be appended.
#include <algorithm>
#include <set>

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

}  // namespace

absl::Status Writer::CheckRoom(uint64_t bytes, RoomUse use) const {
  const uint64_t needed = RoomNeeded(bytes + buffer_.unacked_bytes(), use);
  std::set<std::string> full;
  bool is_refused = false;
  for (size_t i = 0; sessions_.IsRoomShort() && i < acks_.size(); ++i) {
    quorum::SlotSet able;
    for (const quorum::Slot slot : changers_[i].newest().ActiveSlots()) {
      const MemberAddress member{PgId(static_cast<uint32_t>(i)), slot};
      if (!sessions_.IsUp(member)) continue;
      if (sessions_.room(member) >= needed) {
        able.Insert(slot);
      } else {
        full.insert(NodeAt(member));
      }
    }
    is_refused |= !full.empty() && !changers_[i].newest().Sets().IsWriteQuorum(able);
  }
  if (!is_refused) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      Text("no space on the disks of ", std::string(absl::StrJoin(full, ", ")),
           use == RoomUse::kFrees ? ": free some there, or delete less at a time"
                                  : ": free some there, or delete rows"));
}

// A member whose disk is full may well be streaming: what frees room is taken.
MemberState Writer::ShownState(MemberAddress member) const {
  if (sessions_.IsLost(member)) return MemberState::kLost;
  const MemberState state = Member(member).state;
  const bool may_be_full = state == MemberState::kStreaming || state == MemberState::kRaisingEpoch;
  const bool is_full = sessions_.room(member) < RoomNeeded(0, RoomUse::kGrows);
  return may_be_full && is_full ? MemberState::kNoSpace : state;
}

}  // namespace sextant::compute

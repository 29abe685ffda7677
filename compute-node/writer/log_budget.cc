// See log_budget.h.
#include "compute-node/writer/log_budget.h"

#include <algorithm>

#include "common/protocol/room_messages.h"

namespace sextant::compute {
namespace {

constexpr uint64_t kShareOfRoom = 512;

}  // namespace

// Below `kept` only little is written, in proportion to what is left, so a row can always be
// deleted. What frees pages may take all.
uint64_t RoomNeeded(uint64_t bytes, RoomUse use, uint64_t kept, std::optional<uint64_t> log_bytes) {
  const uint64_t taken = 2 * bytes;  // by a write-ahead log and by a table, until it is collected
  switch (use) {
    case RoomUse::kFrees:
      return taken;
    case RoomUse::kReuses:
      return taken + std::min(kept, kShareOfRoom * bytes);
    case RoomUse::kGrows:
      return taken + protocol::kRoomToGrow * kept;
    case RoomUse::kCopies: {
      const uint64_t unlimited = protocol::kRoomForAllReads * kept;
      return taken + (log_bytes ? std::min(unlimited,
                                           protocol::kRoomToHold * kept + (*log_bytes + bytes) / 2)
                                : unlimited);
    }
  }
  return taken;
}

}  // namespace sextant::compute

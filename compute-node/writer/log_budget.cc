// See log_budget.h.
#include "compute-node/writer/log_budget.h"

#include <algorithm>

namespace sextant::compute {
namespace {

constexpr uint64_t kShareOfRoom = 512;
// In multiples of `kept`: below these, contents may not grow, holds get only the least budget, and
// the holds of reads are limited.
constexpr uint64_t kRoomToGrow = 2, kRoomToHold = 3, kRoomForAllReads = 8;

}  // namespace

// Below `kept` only little is written, in proportion to what is left, so a row can always be
// deleted. What frees pages may take all.
uint64_t RoomNeeded(uint64_t bytes, RoomUse use, uint64_t kept) {
  const uint64_t taken = 2 * bytes;  // by a write-ahead log and by a table, until it is collected
  switch (use) {
    case RoomUse::kFrees:
      return taken;
    case RoomUse::kReuses:
      return taken + std::min(kept, kShareOfRoom * bytes);
    case RoomUse::kGrows:
      return taken + kRoomToGrow * kept;
  }
  return taken;
}

// Collection needs time and room, so a hold ends while as much is spare as it has taken. Ending a
// very small one would gain nothing.
LogBudget LogBudget::For(uint64_t room, uint64_t kept) {
  const uint64_t spare = std::max(room - std::min(room, kRoomToHold * kept), kept / 2);
  return {.for_members = spare,
          .for_reads = room < kRoomForAllReads * kept ? 2 * spare : UINT64_MAX};
}

}  // namespace sextant::compute

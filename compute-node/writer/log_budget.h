// How the room on the members' disks is spent: on commits, and on log that is held. Core.
//
// All thresholds are multiples of `kept`, which is WriterOptions::room_kept_bytes. They are ordered
// so that holds end before any commit is refused (docs/design/protocol.md, "The log's budget").
#pragma once

#include <cstdint>

#include "compute-node/writer/room_use.h"

namespace sextant::compute {

// The room that a member must have for a mini-transaction of so many bytes.
uint64_t RoomNeeded(uint64_t bytes, RoomUse use, uint64_t kept);

// The bytes of log that a hold may keep from being collected.
struct LogBudget {
  // `room`: what a write quorum of every group has at least; UINT64_MAX: plenty.
  static LogBudget For(uint64_t room, uint64_t kept);

  uint64_t for_members = UINT64_MAX;  // They can copy pages instead, so their holds end first.
  uint64_t for_reads = UINT64_MAX;    // All other holders have a read point.
};

}  // namespace sextant::compute

// How much room on the members' disks a commit needs. Core.
//
// All thresholds are multiples of `kept`, which is WriterOptions::room_kept_bytes. They are ordered
// so that holds end before any commit is refused (docs/design/protocol.md, "The log's budget").
#pragma once

#include <cstdint>
#include <optional>

#include "compute-node/writer/room_use.h"

namespace sextant::compute {

// The room that a member must have for a mini-transaction of so many bytes. Its disk has
// `log_bytes` of log, if that is known.
uint64_t RoomNeeded(uint64_t bytes, RoomUse use, uint64_t kept,
                    std::optional<uint64_t> log_bytes = std::nullopt);

}  // namespace sextant::compute

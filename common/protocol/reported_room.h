// Which acknowledgements of a storage node report its free space (AppendAck::room). Core.
#pragma once

#include <cstdint>
#include <optional>

#include "common/base/ids.h"

namespace sextant::protocol {

// A node with less free space reports it for every protection group.
inline constexpr uint64_t kPlentyOfRoom = uint64_t{1} << 30;

// Only large transactions need to know of more, and group 0 alone reports it, because a writer
// polls every member that reports. UINT64_MAX means that the store has no limit.
inline std::optional<uint64_t> ReportedRoom(uint64_t room, PgId pg) {
  const uint64_t bound = pg == PgId(0) ? UINT64_MAX : kPlentyOfRoom;
  return room < bound ? std::optional(room) : std::nullopt;
}

}  // namespace sextant::protocol

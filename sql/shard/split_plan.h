// The shard map after a split. Core.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "sql/shard/shard_map.h"

namespace sextant::shard {

uint32_t CountSlots(const Slots& slots);

// The next version of `map`, in which a new shard on `volume` has the upper half of the slots of
// `source`, or only `slot`. Both are unswept. INVALID_ARGUMENT: there is no such shard, or the slot
// is not its. FAILED_PRECONDITION: it has only one slot.
absl::StatusOr<ShardMap> SplitMap(ShardMap map, ShardNumber source, VolumeId volume,
                                  std::optional<Slot> slot = std::nullopt);

}  // namespace sextant::shard

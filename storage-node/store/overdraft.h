// The bytes of batches that a store accepts when its reserve is taken already (disk_room.h).
#pragma once

#include <algorithm>
#include <cstdint>

namespace sextant::storage {

// Freeing a page takes some tens of bytes of redo, so this frees some tens of megabytes.
inline constexpr uint64_t kMostOverdraftBytes = 1ull << 20;

// The nodes of a shared disk together leave nearly all of the reserve to collection.
inline constexpr uint64_t OverdraftLimit(uint64_t reserve_bytes) {
  return std::min(kMostOverdraftBytes, reserve_bytes / 64);
}

}  // namespace sextant::storage

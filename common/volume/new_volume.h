// What a volume may be that is yet to be made. Core.
#pragma once

#include <cstdint>

#include "absl/status/status.h"

namespace sextant::volume {

// It grows by itself, so it needs few groups to begin with.
inline constexpr uint32_t kMaxNewGroups = 4096;
inline constexpr uint64_t kMaxNewBytes = 64ull << 40;

// These limits alone. INVALID_ARGUMENT with what is allowed.
absl::Status CheckNewVolumeSize(uint64_t segment_bytes, uint32_t pg_count);

// As ValidateGeometry (geometry.h), and these limits.
absl::Status ValidateNewVolume(uint32_t page_bytes, uint64_t segment_bytes, uint32_t pg_count);

}  // namespace sextant::volume

// Decides whether a large change fits the temporary space, the volume and the storage nodes' disks.
//
// The check reserves nothing. It only saves work, and each write still enforces its own limit.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "compute-node/pages/page_volume.h"

namespace sextant::sql {

// A field that is zero is not checked.
struct SpaceNeed {
  uint64_t temp_bytes = 0;      // in addition to what temporary files hold now
  uint64_t written_pages = 0;   // to the volume
  uint64_t database_pages = 0;  // the length that the database reaches
  compute::RoomUse use = compute::RoomUse::kReuses;
};

// Never waits. A refusal names the size needed and the remedy. Its code is OUT_OF_RANGE for the
// volume's limit, and RESOURCE_EXHAUSTED otherwise. If the change fits, the volume starts to grow.
absl::Status CheckSpace(const compute::PageVolume& volume, const SpaceNeed& need);

}  // namespace sextant::sql

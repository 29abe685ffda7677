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
// The same for a change whose size is final. CheckSpace counts held log as room, and this waits for
// it.
absl::Status ReserveSpace(compute::PageVolume& volume, const SpaceNeed& need);
// PageVolume::MakeRoom, with a wait for the space of held log.
absl::Status AwaitRoom(compute::PageVolume& volume, uint64_t bytes, compute::RoomUse use,
                       const std::vector<PageNo>& pages);

}  // namespace sextant::sql

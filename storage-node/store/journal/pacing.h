// Background writes of the journal share the disk with commits, whose syncs wait for them.
#pragma once

#include <algorithm>

#include "absl/time/time.h"
#include "common/run/thread.h"

namespace sextant::storage {

// Leaves the disk to commits after a write that began at `start`, for a few times as long.
inline void PauseAfterWrite(Instant start) {
  run::Pause(std::min(4 * (run::Now() - start), absl::Milliseconds(10)));
}

}  // namespace sextant::storage

// A commit that changes nothing anybody sees.
//
// It gives the volume an LSN above all that came before, for sessions that wait for one: after a
// region was lost, they may have seen commits that exist nowhere any more.
#pragma once

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/volume/write_lock.h"

namespace sextant::sql {

// Nothing at all where there is no database yet. Waits `timeout` for the write ticket.
absl::Status CommitNothing(compute::PageVolume* volume, compute::WriteLock* write_lock,
                           absl::Duration timeout);

}  // namespace sextant::sql

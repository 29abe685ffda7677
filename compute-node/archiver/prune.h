// Deleting what no kept moment of an archive needs.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "backup/restore/replay.h"
#include "backup/store/archive.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::backup {

// Keeps the moments since `horizon_us`. Only a proven writer does so. Not while a snapshot is
// taken.
absl::Status Prune(compute::WriterVolume* volume, Archive* archive, int64_t horizon_us,
                   const Pace& pace);

}  // namespace sextant::backup

// Deleting what no kept moment of an archive needs.
#pragma once

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "backup/restore/replay.h"
#include "backup/store/archive.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::backup {

// Only a proven writer does so. Not while a snapshot is taken.
absl::Status Prune(compute::WriterVolume* volume, Archive* archive, absl::Duration keep,
                   const Pace& pace);

}  // namespace sextant::backup

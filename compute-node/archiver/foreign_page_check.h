// Keeps the archive from passing a page of another engine, which no restore would bring back
// (backup/files/foreign_pages.h). Both checks block, and fail with FAILED_PRECONDITION.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "common/log/record.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::backup {

// Looks at every written page behind the database.
absl::Status CheckVolumeHasOnlyDatabase(compute::WriterVolume* volume,
                                        const compute::ReadView& view);

// The same as of now, but only if `records` give a reason. Ordinary SQL costs one cached read.
absl::Status CheckLogHasOnlyDatabase(compute::WriterVolume* volume,
                                     const std::vector<log::RedoRecord>& records);

}  // namespace sextant::backup

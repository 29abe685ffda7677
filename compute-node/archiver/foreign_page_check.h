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
// `is_sparse`: the snapshots that the log continues. OUT_OF_RANGE: the volume needs the other kind
// by now, so its archive must begin again.
absl::Status CheckLogHasOnlyDatabase(compute::WriterVolume* volume,
                                     const std::vector<log::RedoRecord>& records, bool is_sparse);

// Whether the volume needs sparse snapshots now (backup/files/sparse_file.h).
absl::StatusOr<bool> NeedsSparseSnapshots(compute::WriterVolume* volume);

}  // namespace sextant::backup

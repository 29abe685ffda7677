// Retention: trims the records of a log that are beyond its limits of age and size. Core.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "compute-node/records/log_space.h"
#include "compute-node/records/record_log.h"

namespace sextant::records {

// In all of these, `id` is that of the volume that `space` lies in.

// Records without a time begin to age now.
absl::Status SetRetention(LogSpace* space, RecordLog* log, const Retention& retention, VolumeId id,
                          int64_t now_us);

struct DueTrim {
  uint64_t before = 0;  // the log's start if nothing is to be trimmed
  // This is the cursor that keeps records beyond the limits, or volume::kDormantRetention.
  std::string held_by;
};
// The size is kept to within a chunk, because a smaller trim would free nothing.
absl::StatusOr<DueTrim> FindDueTrim(LogSpace* space, const RecordLog& log, VolumeId id,
                                    int64_t now_us);
// Whether release 0.5.0 has set the retention, and Retain has yet to add the id.
bool LacksRetentionVolume(const Head& head);
absl::Status Retain(LogSpace* space, RecordLog* log, VolumeId id, int64_t now_us);

}  // namespace sextant::records

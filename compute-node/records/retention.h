// Retention: trims the records of a log that are beyond its limits of age and size. Core.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "compute-node/records/log_space.h"
#include "compute-node/records/record_log.h"

namespace sextant::records {

// Records without a time begin to age now.
absl::Status SetRetention(LogSpace* space, RecordLog* log, const Retention& retention,
                          int64_t now_us);

struct DueTrim {
  uint64_t before = 0;  // the log's start if nothing is to be trimmed
  std::string held_by;  // the cursor that keeps records beyond the limits, if there is one
};
// The size is kept to within a chunk, because a smaller trim would free nothing.
absl::StatusOr<DueTrim> FindDueTrim(LogSpace* space, const RecordLog& log, int64_t now_us);
absl::Status Retain(LogSpace* space, RecordLog* log, int64_t now_us);

}  // namespace sextant::records

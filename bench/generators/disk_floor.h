// The floor of a disk: the time until four of six threads have each written and synced a record.
#pragma once

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/histogram.h"

namespace sextant::cli {

// Writes one record at a time to six unnamed files in `folder`. Returns latencies in nanoseconds.
absl::StatusOr<Histogram> MeasureDiskFloor(const std::string& folder, size_t record_bytes,
                                           absl::Duration time);
// Its type, such as "ext4". Empty: it is not known.
std::string FileSystemOf(const std::string& folder);

}  // namespace sextant::cli

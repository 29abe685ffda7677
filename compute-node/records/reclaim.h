// Frees the pages of trimmed records and of deleted logs, a few at a time. Core.
//
// The work that is left is stored with the logs, so the next writer goes on with it.
#pragma once

#include "absl/status/statusor.h"
#include "compute-node/records/log_space.h"

namespace sextant::records {

// Frees about 1 MiB. False: there was nothing to do.
absl::StatusOr<bool> Reclaim(LogSpace* space);

}  // namespace sextant::records

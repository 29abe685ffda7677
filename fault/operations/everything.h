// The scenarios `everything`, `shards`, `machines` and `records`: operator actions and faults
// across all features (docs/guides/fault-tests.md).
#pragma once

#include "absl/status/statusor.h"
#include "fault/run/run.h"

namespace sextant::fault {

// Each round has a deployment of its own, in a folder of the run's. It sets the login and the
// certificates of this process. Call it before there are threads, because it may enter a mount
// namespace. An error: the run could not begin.
absl::StatusOr<RunResult> RunOperations(const std::string& scenario, const RunOptions& options);

}  // namespace sextant::fault

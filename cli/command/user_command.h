// What other commands need of the users.
#pragma once

#include "absl/status/status.h"
#include "cli/command/context.h"

namespace sextant::cli {

// Precedes whatever stores a login with an expiry or a target. FAILED_PRECONDITION: a compute node
// would ignore them.
absl::Status PrepareNodesForLoginLimits(const GlobalOptions& options);

}  // namespace sextant::cli

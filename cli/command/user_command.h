// What other commands need of the users.
#pragma once

#include "absl/status/status.h"
#include "cli/command/context.h"

namespace sextant::cli {

// FAILED_PRECONDITION: a login has a target that no shard would serve.
absl::Status CheckUsersMayHaveShards(const GlobalOptions& options);
// Precedes whatever stores a login with an expiry or a target. FAILED_PRECONDITION: a compute node
// would ignore them.
absl::Status PrepareNodesForLoginLimits(const GlobalOptions& options);

}  // namespace sextant::cli

// What other commands need of the users.
#pragma once

#include "absl/status/status.h"
#include "cli/command/context.h"

namespace sextant::cli {

// In a local cluster with users and without TLS, gives the shards a login with which they reach
// each other. It does nothing if they have one.
absl::Status EnsureShardLogin(const GlobalOptions& options);

}  // namespace sextant::cli

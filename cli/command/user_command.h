// What other commands need of the users.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "sql/request/types.h"

namespace sextant::cli {

// FAILED_PRECONDITION: a login has a target that no shard would serve.
absl::Status CheckUsersMayHaveShards(const GlobalOptions& options);
// In a local cluster with users and without TLS, gives the shards a login with which they reach
// each other. It does nothing if they have one.
absl::Status EnsureShardLogin(const GlobalOptions& options);
// The same for shards that are being restored into the cluster in `dir`. Returns what must be run
// on the file of each.
absl::StatusOr<std::vector<sql::Statement>> NewShardLogin(const std::string& dir);

}  // namespace sextant::cli

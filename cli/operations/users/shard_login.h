// The login with which the shards of a local cluster with users and without TLS reach each other.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "cli/operations/users/user_table.h"
#include "sql/request/types.h"

namespace sextant::cli {

inline constexpr char kShardUser[] = "sextant-shards";  // an admin

// The cluster's folder, if the command is about a local database with shards and without TLS.
std::optional<std::string> FolderOfOpenShards(const GlobalOptions& options);
// Gives the shards of the cluster in `dir` a login, if it has users and they have none. Only in a
// transaction.
absl::Status AddShardUser(UserTable& table, const std::string& dir);
// The same in a transaction of its own. It does nothing in a secure cluster.
absl::Status EnsureShardLogin(const GlobalOptions& options);
// The same for shards that are being restored into the cluster in `dir`. Returns what must be run
// on the file of each.
absl::StatusOr<std::vector<sql::Statement>> NewShardLogin(const std::string& dir);

}  // namespace sextant::cli

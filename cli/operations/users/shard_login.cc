// See shard_login.h.
#include "cli/operations/users/shard_login.h"

#include <algorithm>
#include <filesystem>
#include <iostream>

#include "cli/operations/users/user_transaction.h"
#include "common/auth/secret.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "local-cluster/databases.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {
namespace {

// The file is written first, so that no node is without a login once there are users.
absl::StatusOr<auth::SecretHashes> WriteShardLogin(const std::string& dir) {
  const std::string secret = auth::NewSecret();
  RETURN_IF_ERROR(
      file::WriteAtomically(LoginPath(dir), Text(kShardUser, ":", secret, "\n"), file::kPrivate));
  std::cerr << "the shards reach each other as the admin " << kShardUser << ", whose login is in "
            << LoginPath(dir) << "\n";
  return auth::HashSecret(secret);
}

// `is_stored`: the database has the user of the shards.
bool HasShardLogin(const std::string& dir, bool is_stored) {
  const std::string login = file::Read(LoginPath(dir)).value_or("");
  return !login.empty() && (is_stored || !login.starts_with(Text(kShardUser, ":")));
}

}  // namespace

absl::Status AddShardUser(UserTable& table, const std::string& dir) {
  ASSIGN_OR_RETURN(const auto users, table.List());
  const bool is_stored = std::ranges::any_of(users, [](const auth::User& user) {
    return user.name == kShardUser && IsLastingAdmin(user);
  });
  if (users.empty() || HasShardLogin(dir, is_stored)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auth::SecretHashes secret, WriteShardLogin(dir));
  return table.Put({kShardUser, auth::Role::kAdmin, secret});
}

std::optional<std::string> FolderOfOpenShards(const GlobalOptions& options) {
  const absl::StatusOr<ClusterState> state = LoadState(options.dir);
  if (!options.endpoints.empty() || !state.ok() || state->is_secure) return std::nullopt;
  if (state->database.has_value() && !shard::IsShardName(state->database->name))
    return std::nullopt;
  const std::string dir = ClusterFolder(options.dir, *state);
  std::error_code absent;
  const bool has_shards = std::filesystem::exists(DatabasePath(dir, shard::NameOfShard(1)), absent);
  return has_shards ? std::optional(dir) : std::nullopt;
}

absl::Status EnsureShardLogin(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const ClusterState state, LoadState(options.dir));
  if (state.is_secure) return absl::OkStatus();
  return ChangeUsers(options, [&](UserTable& table) { return AddShardUser(table, options.dir); });
}

absl::StatusOr<std::vector<sql::Statement>> NewShardLogin(const std::string& dir) {
  if (HasShardLogin(dir, /*is_stored=*/false)) return std::vector<sql::Statement>();
  ASSIGN_OR_RETURN(const auth::SecretHashes secret, WriteShardLogin(dir));
  return std::vector<sql::Statement>{
      {"REPLACE INTO main._sextant_user(name, role, sha256, sha1) VALUES(?1, 'admin', ?2, ?3)",
       {std::string(kShardUser), sql::Blob{secret.sha256}, sql::Blob{secret.sha1}}}};
}

}  // namespace sextant::cli

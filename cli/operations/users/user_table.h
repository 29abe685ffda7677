// The table of users as commands read and change it, and the limits of a login as users write them.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/session.h"
#include "common/auth/user_registry.h"

namespace sextant::cli {

// Runs statements on the table of users.
class UserTable {
 public:
  explicit UserTable(client::Session* session) : session_(*session) {}

  absl::StatusOr<client::Reply> Ask(std::string sql, std::vector<client::Value> parameters = {},
                                    std::string ends_sessions_of = {});
  // By name; empty where there is no table.
  absl::StatusOr<std::vector<auth::User>> List();
  // Adds the user, or replaces the one of that name. Only in a transaction.
  absl::Status Put(const auth::User& user);

 private:
  client::Session& session_;
};

// The number of users of the database, read at one compute node. UNAUTHENTICATED or
// PERMISSION_DENIED: this process is not logged in as an admin.
absl::StatusOr<int64_t> CountUsers(const std::string& address);
// Returns when the writer and `nodes` enforce the users of a database that was just imported. A
// node that refuses the request enforces them already, and a volume of another engine has none.
void AwaitImportedUsers(const std::string& writer, const std::vector<std::string>& nodes = {});

// "never", a period from `now` ("30d", "1h30m"), a date (its first moment in UTC) or an RFC 3339
// time. INVALID_ARGUMENT: it is none of these, or not in the future.
absl::StatusOr<absl::Time> ParseExpiry(const std::string& text, absl::Time now);

}  // namespace sextant::cli

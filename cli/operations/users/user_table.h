// The table of users as commands read and change it, and the limits of a login as users write them.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/session.h"
#include "common/auth/user_registry.h"
#include "sql/request/types.h"

struct sqlite3;

namespace sextant::cli {

// Runs statements on the table of users.
class UserTable {
 public:
  explicit UserTable(client::Session* session);
  // The table in a SQLite file that no node serves.
  explicit UserTable(sqlite3* file);

  absl::StatusOr<std::vector<sql::Row>> Ask(std::string sql, sql::Row parameters = {},
                                            std::string ends_sessions_of = {});
  // By name; empty where there is no table.
  absl::StatusOr<std::vector<auth::User>> List();
  // Adds the user, or replaces the one of that name. Only in a transaction, like the next two.
  absl::Status Put(const auth::User& user);
  absl::Status Remove(const std::string& name);
  // Makes these the only users. It writes nothing if they are so already.
  absl::Status Assign(const std::vector<auth::User>& users);

 private:
  std::function<absl::StatusOr<std::vector<sql::Row>>(sql::Statement, std::string)> ask_;
};

// The users that the writer among these nodes has now. A volume that begins with the pages of
// another engine has none.
absl::StatusOr<std::vector<auth::User>> PresentUsers(const std::vector<std::string>& nodes);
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

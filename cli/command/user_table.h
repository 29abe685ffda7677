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

// "never", a period from `now` ("30d", "1h30m"), a date (its first moment in UTC) or an RFC 3339
// time. INVALID_ARGUMENT: it is none of these, or not in the future.
absl::StatusOr<absl::Time> ParseExpiry(const std::string& text, absl::Time now);

}  // namespace sextant::cli

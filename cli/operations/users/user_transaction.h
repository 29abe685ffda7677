// Changes the table of users in a transaction that is repeated after a failover.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cli/command/context.h"
#include "cli/operations/users/user_table.h"

namespace sextant::cli {

using UserChange = std::function<absl::Status(UserTable&)>;

absl::Status ChangeUsers(const GlobalOptions& options, const UserChange& change);
// The writer ends the sessions of `user`, if one is named, before it takes the write lock, which
// one of them may hold.
absl::Status CommitUserChange(client::Session& session, const std::string& user,
                              const UserChange& change);

bool IsLastingAdmin(const auth::User& user);
// Only who has a certificate can come to this.
void WarnIfAllAdminsExpire(const std::vector<auth::User>& users);
// The exit code follows from the error's code, and must say whether something may have changed.
absl::Status ByOutcome(const absl::Status& status);

}  // namespace sextant::cli

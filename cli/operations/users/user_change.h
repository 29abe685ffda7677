// Changes or removes one user, in a database and in its branches.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "cli/operations/databases/database_views.h"
#include "cli/operations/users/user_rules.h"

namespace sextant::cli {

// What becomes of a user, given all users; nullopt: they are removed.
using ReviseUser = std::function<absl::StatusOr<std::optional<auth::User>>(
    auth::User user, const std::vector<auth::User>& users)>;

struct ChangedUser {
  auth::User before;
  std::vector<std::string> branches;  // that have changed too
  absl::Status failure;               // of a branch that was lost after the database had changed
};

// Nothing is changed if a branch that has to follow cannot be read, or cannot do without the user.
absl::StatusOr<ChangedUser> ChangeUser(const GlobalOptions& options, const std::string& name,
                                       const ReviseUser& revise);

// The branches of `name`, and theirs. One whose parent was dropped may stem from any database that
// is no branch.
std::vector<ListedDatabase> BranchesBelow(const std::vector<ListedDatabase>& databases,
                                          const std::string& name);

// Gives a new branch of an earlier point the users that its parent has now.
absl::Status TakeUsersOfParent(const GlobalOptions& branch, const GlobalOptions& parent);

}  // namespace sextant::cli

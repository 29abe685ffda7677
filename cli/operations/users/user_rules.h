// Which changes of users are allowed, and what they mean for a branch.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/auth/user_registry.h"

namespace sextant::cli {

// Who has a certificate needs no admin to manage users.
bool HasCertificate();

// Whether `name` may become `next`, or be removed without one. FAILED_PRECONDITION: nobody could
// manage users then, now or after an expiry.
absl::Status CheckUserChange(std::vector<auth::User> users, const std::string& name,
                             const std::optional<auth::User>& next);

struct UserRevision {
  auth::User before;
  std::optional<auth::User> after;  // none: the user is removed
  std::vector<auth::User> users;    // all that the database has afterwards

  // Whether it ends a password, or lowers a role.
  bool Withdraws() const;
};

// The users of a branch once it has followed a revision at its parent. Only a user with the same
// password follows, and gains no role. A branch that would lose its last admin or its last user
// gets the parent's admins. FAILED_PRECONDITION: that does not give it one.
absl::StatusOr<std::vector<auth::User>> FollowParent(std::vector<auth::User> users,
                                                     const UserRevision& revision,
                                                     bool has_certificate);

}  // namespace sextant::cli

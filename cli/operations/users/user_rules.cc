// See user_rules.h.
#include "cli/operations/users/user_rules.h"

#include <algorithm>

#include "absl/time/clock.h"
#include "cli/operations/users/shard_login.h"
#include "cli/operations/users/user_transaction.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/tls.h"

namespace sextant::cli {

using auth::Role;
using auth::User;

namespace {

absl::Status CheckLimits(const User& user) {
  if (auth::OnlyReads(user.limits.target) && user.role != Role::kReader) {
    return absl::InvalidArgumentError(Text(
        "a login with the target ", auth::TargetName(user.limits.target),
        " cannot write, so it needs the role reader, or else `sextant user renew --target any`"));
  }
  if (user.limits.expires > absl::Now()) return absl::OkStatus();
  return absl::FailedPreconditionError(Text("the login of ", user.name,
                                            " has expired: run `sextant user renew ", user.name,
                                            "` with --expires"));
}

// A user of the branch who has an admin's name and another password is somebody else.
void AddAdmins(const std::vector<User>& of_parent, std::vector<User>* users) {
  for (const User& admin : of_parent) {
    if (!IsLastingAdmin(admin)) continue;
    const auto own = std::ranges::find(*users, admin.name, &User::name);
    if (own == users->end()) {
      users->push_back(admin);
    } else if (own->secret == admin.secret) {
      *own = admin;
    }
  }
}

}  // namespace

bool HasCertificate() { return !rpc::TlsInUse().cert.empty(); }

absl::Status CheckUserChange(std::vector<User> users, const std::string& name,
                             const std::optional<User>& next) {
  const bool is_first = users.empty();
  std::erase_if(users, [&](const User& user) { return user.name == name; });
  if (next.has_value()) {
    RETURN_IF_ERROR(CheckLimits(*next));
    users.push_back(*next);
  }
  if (users.empty()) return absl::OkStatus();
  if (name == kShardUser) {
    return absl::FailedPreconditionError(
        Text("the shards reach each other as ", name, ": it can only be removed as the last user"));
  }
  if (std::ranges::any_of(users, IsLastingAdmin) || HasCertificate()) return absl::OkStatus();
  if (std::ranges::count(users, Role::kAdmin, &User::role) > 0) {
    return absl::FailedPreconditionError(
        "every admin's login would expire, and then nobody could manage users: add an admin "
        "without --expires first");
  }
  return absl::FailedPreconditionError(
      is_first
          ? "once a user exists, every client must log in, and only admins can manage users: make "
            "the first user an admin (--role admin)"
          : Text(name,
                 " is the last admin, and only admins can manage users: add another admin first"));
}

bool UserRevision::Withdraws() const {
  return !after.has_value() || after->secret != before.secret || after->role < before.role;
}

absl::StatusOr<std::vector<User>> FollowParent(std::vector<User> users,
                                               const UserRevision& revision, bool has_certificate) {
  const User& before = revision.before;
  const auto user = std::ranges::find(users, before.name, &User::name);
  if (user == users.end() || user->secret != before.secret) return users;
  const bool had_admin = std::ranges::any_of(users, IsLastingAdmin);
  if (const std::optional<User>& after = revision.after; after.has_value()) {
    user->secret = after->secret;
    if (after->role < before.role) user->role = std::min(user->role, after->role);
    if (after->limits.expires != before.limits.expires)
      user->limits.expires = after->limits.expires;
  } else {
    users.erase(user);
  }
  if (std::ranges::any_of(users, IsLastingAdmin) || (!had_admin && !users.empty())) return users;
  AddAdmins(revision.users, &users);
  if (has_certificate || std::ranges::any_of(users, IsLastingAdmin)) return users;
  return absl::FailedPreconditionError(Text(before.name, " is its last admin"));
}

}  // namespace sextant::cli

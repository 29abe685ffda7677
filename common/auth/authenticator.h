// Authenticator: checks logins. Every protocol uses the same one.
//
//   login = has_credentials ? auth.WithPassword(user, password) : auth.WithoutLogin();
//   ...
//   CheckMay(login->role, Permission::kWriteRows);  // role.h
//   auth.Check(*login);                       // is the user still let in?
//
// A SQL session that was opened for a login ends by itself when that login does.
//
// Thread-safety: all methods from any thread; none blocks.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/auth/login_limits.h"
#include "common/auth/role.h"

namespace sextant::auth {

struct Login {
  std::string user = {};  // empty: nobody had to say who they are
  Role role = Role::kAdmin;
  // What the user's secret was then: a login ends when it is renewed. Not for people.
  std::string secret_hash = {};
  // It showed a certificate of the cluster's own authority: a node, or who controls the cluster.
  bool is_by_certificate = false;
  Target target = Target::kAny;
};

class Authenticator {
 public:
  virtual ~Authenticator() = default;

  // False: there are no users, and nothing was said of a login; whoever comes may do everything.
  virtual bool IsLoginRequired() const = 0;

  // For a client that says nothing of itself. UNAUTHENTICATED: it has to. UNAVAILABLE: the users
  // are not known yet.
  virtual absl::StatusOr<Login> WithoutLogin() const = 0;

  // The ways to log in. UNAUTHENTICATED: the one answer to whatever is wrong; it does not say what.
  // RESOURCE_EXHAUSTED: the same, after too many wrong logins in a short time. A right one is let
  // in whatever others do, and anything is right where no login is required. User names are the
  // same in any case of letters.
  virtual absl::StatusOr<Login> WithPassword(std::string_view user, std::string_view password) = 0;
  // A user's password alone is a token.
  virtual absl::StatusOr<Login> WithToken(std::string_view token) = 0;
  // MySQL's mysql_native_password and caching_sha2_password: `reply` is what the client made of the
  // 20 bytes of `scramble` (secret.h).
  virtual absl::StatusOr<Login> WithNativePassword(std::string_view user, std::string_view scramble,
                                                   std::string_view reply) = 0;
  virtual absl::StatusOr<Login> WithSha2Password(std::string_view user, std::string_view scramble,
                                                 std::string_view reply) = 0;

  // After a refused login, whose user may be newer than this server's list. Calls `done` on any
  // thread, with true if the list has changed, so that the login is worth another try.
  virtual void ReadUsersAgain(const std::function<void(bool)>& done) { done(false); }

  // For a connection that is open: UNAUTHENTICATED when its login has expired, when its user was
  // removed or has another role, target or secret now, or when it came in without a login and one
  // is required now.
  virtual absl::Status Check(const Login& login) const = 0;
  // For the client of an edge, of whom only the name is known. An unknown user has no limits.
  virtual LoginLimits LimitsOf(const std::string& /*user*/) const { return {}; }
};

}  // namespace sextant::auth

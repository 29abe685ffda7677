// UserRegistry: the Authenticator of a server, from the list of users that it was last given.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>
#include <vector>

#include "absl/time/clock.h"
#include "common/auth/authenticator.h"
#include "common/auth/secret.h"
#include "common/base/instant.h"

namespace sextant::auth {

struct User {
  std::string name;  // as CheckUserName made it
  Role role = Role::kReader;
  SecretHashes secret;
  LoginLimits limits = {};
  bool operator==(const User&) const = default;
};

// As a row of the table of users has it (user_table.h, kSelectUsers). Nonsense makes a user whom
// nobody can be: with one in the table a login is required.
User UserOf(std::string name, std::string_view role, std::string sha256, std::string sha1);

// The name in lower case. INVALID_ARGUMENT: it is not 1 to 32 letters of ASCII, digits, "_", "-",
// "." and "@".
absl::StatusOr<std::string> CheckUserName(std::string_view name);

class UserRegistry final : public Authenticator {
 public:
  // Lets nobody in before SetUsers. `needs_login`: even where there are no users. `now`: a
  // monotonic clock. Logins expire by `wall_time`.
  UserRegistry(bool needs_login, std::function<Instant()> now,
               std::function<absl::Time()> wall_time = absl::Now);

  // From now on there are these. True: they are others than before.
  bool SetUsers(const std::vector<User>& users);
  // Whether a login has expired since the last call.
  bool TakeExpiries();
  // The message with which logins are refused until SetUsers.
  void ExplainUnknown(std::string why);

  // --- Authenticator
  bool IsLoginRequired() const override;
  absl::StatusOr<Login> WithoutLogin() const override;
  absl::StatusOr<Login> WithPassword(std::string_view user, std::string_view password) override;
  absl::StatusOr<Login> WithToken(std::string_view token) override;
  absl::StatusOr<Login> WithNativePassword(std::string_view user, std::string_view scramble,
                                           std::string_view reply) override;
  absl::StatusOr<Login> WithSha2Password(std::string_view user, std::string_view scramble,
                                         std::string_view reply) override;
  absl::Status Check(const Login& login) const override;
  LoginLimits LimitsOf(const std::string& user) const override;

 private:
  using IsRight = std::function<bool(const SecretHashes&)>;
  // `name`: nullopt: whoever's secret it is.
  absl::StatusOr<Login> LogIn(std::optional<std::string_view> name, const IsRight& is_right);
  absl::Status Refuse();

  const bool needs_login_;
  const std::function<Instant()> now_;
  const std::function<absl::Time()> wall_time_;

  mutable std::shared_mutex mutex_;  // of what follows
  bool is_known_ = false;            // whether users_ was set
  std::map<std::string, User> users_;
  absl::Time expiries_taken_ = absl::InfinitePast();  // up to then
  std::string why_unknown_ = "this node does not know its users yet: retry in a moment";

  std::mutex refusals_mutex_;
  double wrong_logins_ = 0;  // of late: they are forgotten at a steady rate
  Instant last_wrong_;
};

}  // namespace sextant::auth

// See user_registry.h.
#include "common/auth/user_registry.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/auth/refusal.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::auth {
namespace {

constexpr size_t kMaxNameBytes = 32;  // MySQL's
// Wrong logins of which each has its answer, and how soon they are forgotten.
constexpr double kMostWrongLogins = 20;
constexpr double kForgottenPerSecond = 1;

}  // namespace

User UserOf(std::string name, std::string_view role, std::string sha256, std::string sha1) {
  return {.name = std::move(name),
          .role = RoleNamed(role).value_or(Role::kReader),
          .secret = {.sha256 = std::move(sha256), .sha1 = std::move(sha1)}};
}

absl::StatusOr<std::string> CheckUserName(std::string_view name) {
  const bool is_good = !name.empty() && name.size() <= kMaxNameBytes &&
                       std::all_of(name.begin(), name.end(), [](char c) {
                         return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
                                std::string_view("_-.@").find(c) != std::string_view::npos;
                       });
  if (is_good) return absl::AsciiStrToLower(absl::string_view(name.data(), name.size()));
  return absl::InvalidArgumentError(
      Text("a user name must have 1 to ", kMaxNameBytes,
           " characters: ASCII letters, digits, \"_\", \"-\", \".\" and \"@\""));
}

UserRegistry::UserRegistry(bool needs_login, std::function<Instant()> now,
                           std::function<absl::Time()> wall_time)
    : needs_login_(needs_login), now_(std::move(now)), wall_time_(std::move(wall_time)) {}

bool UserRegistry::SetUsers(const std::vector<User>& users) {
  std::map<std::string, User> by_name;
  for (const User& user : users) by_name.emplace(user.name, user);
  std::unique_lock lock(mutex_);
  const bool is_change = !is_known_ || users_ != by_name;
  is_known_ = true;
  users_ = std::move(by_name);
  return is_change;
}

bool UserRegistry::TakeExpiries() {
  const absl::Time now = wall_time_();
  std::unique_lock lock(mutex_);
  const absl::Time before = std::exchange(expiries_taken_, now);
  return std::ranges::any_of(users_, [&](const auto& user) {
    return user.second.limits.expires > before && user.second.limits.expires <= now;
  });
}

void UserRegistry::ExplainUnknown(std::string why) {
  std::unique_lock lock(mutex_);
  why_unknown_ = std::move(why);
}

bool UserRegistry::IsLoginRequired() const {
  std::shared_lock lock(mutex_);
  return needs_login_ || !is_known_ || !users_.empty();
}

absl::StatusOr<Login> UserRegistry::WithoutLogin() const {
  std::shared_lock lock(mutex_);
  if (!is_known_) return absl::UnavailableError(why_unknown_);
  if (!needs_login_ && users_.empty()) return Login{};
  return absl::UnauthenticatedError("this server requires a login: give a user and a password");
}

absl::StatusOr<Login> UserRegistry::LogIn(std::optional<std::string_view> name,
                                          const IsRight& is_right) {
  const std::string_view given = name.value_or("");
  const std::string wanted = absl::AsciiStrToLower(absl::string_view(given.data(), given.size()));
  {
    std::shared_lock lock(mutex_);
    if (!is_known_) return absl::UnavailableError(why_unknown_);
    if (!needs_login_ && users_.empty()) return Login{};
    // All are tried, so that the time does not tell which of them there are.
    const User* found = nullptr;
    for (const auto& [own_name, user] : users_) {
      const bool is_meant = !name.has_value() || own_name == wanted;
      if (is_right(user.secret) && is_meant) found = &user;
    }
    if (found != nullptr) {
      RETURN_IF_ERROR(found->limits.CheckTime(found->name, wall_time_()));
      return Login{.user = found->name,
                   .role = found->role,
                   .secret_hash = found->secret.sha256,
                   .target = found->limits.target};
    }
  }
  return Refuse();
}

absl::Status UserRegistry::Refuse() {
  std::lock_guard lock(refusals_mutex_);
  const Instant now = now_();
  const double passed = absl::ToDoubleSeconds(now - std::exchange(last_wrong_, now));
  wrong_logins_ = std::max(0.0, wrong_logins_ - passed * kForgottenPerSecond) + 1;
  if (wrong_logins_ <= kMostWrongLogins) {
    return absl::UnauthenticatedError("wrong user or password");
  }
  wrong_logins_ = kMostWrongLogins + 1;
  return absl::ResourceExhaustedError(
      Text(kTooManyFailedLogins, ": wait a few seconds, and check the user and the password"));
}

absl::StatusOr<Login> UserRegistry::WithPassword(std::string_view user, std::string_view password) {
  return LogIn(user, [&](const SecretHashes& hashes) { return IsSecretOf(hashes, password); });
}

absl::StatusOr<Login> UserRegistry::WithToken(std::string_view token) {
  return LogIn(std::nullopt, [&](const SecretHashes& hashes) { return IsSecretOf(hashes, token); });
}

absl::StatusOr<Login> UserRegistry::WithNativePassword(std::string_view user,
                                                       std::string_view scramble,
                                                       std::string_view reply) {
  return LogIn(
      user, [&](const SecretHashes& hashes) { return IsNativeReplyOf(hashes, scramble, reply); });
}

absl::StatusOr<Login> UserRegistry::WithSha2Password(std::string_view user,
                                                     std::string_view scramble,
                                                     std::string_view reply) {
  return LogIn(user,
               [&](const SecretHashes& hashes) { return IsSha2ReplyOf(hashes, scramble, reply); });
}

absl::Status UserRegistry::Check(const Login& login) const {
  if (login.is_by_certificate) return absl::OkStatus();
  if (login.user.empty()) return WithoutLogin().status();
  std::shared_lock lock(mutex_);
  const auto found = users_.find(login.user);
  if (found == users_.end()) {
    return absl::UnauthenticatedError(Text("the user ", login.user, " was removed"));
  }
  const User& user = found->second;
  if (user.role != login.role || user.secret.sha256 != login.secret_hash) {
    return absl::UnauthenticatedError(
        Text("the user ", login.user, " has another role or password now: log in again"));
  }
  if (user.limits.target != login.target) {
    return absl::UnauthenticatedError(
        Text("the user ", login.user, " has another target now: log in again"));
  }
  return user.limits.CheckTime(login.user, wall_time_());
}

LoginLimits UserRegistry::LimitsOf(const std::string& user) const {
  std::shared_lock lock(mutex_);
  const auto found = users_.find(user);
  return found == users_.end() ? LoginLimits() : found->second.limits;
}

}  // namespace sextant::auth

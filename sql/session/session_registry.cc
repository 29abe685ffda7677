// See session_registry.h.
#include "sql/session/session_registry.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "sql/text/redact.h"

namespace sextant::sql {
namespace {

// Some drivers keep the id in a signed integer.
constexpr uint32_t kHighestId = 0x7fff'ffff;
constexpr uint32_t kHighestFirstId = 1'000'000'000;
constexpr size_t kRedactedBytes = 1024;

absl::Status UserIsSuspended(const std::string& user) {
  return absl::UnauthenticatedError(
      Text("the user ", user, " is being removed or changed by an admin: log in again"));
}

}  // namespace

uint32_t SessionRegistry::NewId() {
  static std::atomic<uint64_t> counter{run::Random64() % kHighestFirstId};
  std::lock_guard lock(mutex_);
  for (;;) {
    const auto id = static_cast<uint32_t>(counter++ % kHighestId + 1);
    if (!sessions_.contains(id)) return id;
  }
}

std::shared_ptr<ClientSession> SessionRegistry::Open(SessionClient client) {
  if (client.id == 0) client.id = NewId();
  ++alive_;
  auto session = std::make_shared<ClientSession>(this, std::move(client));
  {
    std::lock_guard lock(mutex_);
    sessions_[session->client().id] = session;
  }
  CloseIfRevoked(*session);
  const absl::Status limited = CheckLimits(session->client().login.user);
  if (!limited.ok()) session->Close(limited);
  return session;
}

void SessionRegistry::Remove(uint32_t id) {
  std::unique_lock lock(mutex_);
  // A MySQL client that changes its user keeps its id for the new session.
  const auto found = sessions_.find(id);
  if (found != sessions_.end() && found->second.expired()) sessions_.erase(found);
  lock.unlock();
  --alive_;  // The registry may be destroyed from here on.
}

std::vector<std::shared_ptr<ClientSession>> SessionRegistry::All() const {
  std::vector<std::shared_ptr<ClientSession>> all;
  std::lock_guard lock(mutex_);
  for (const auto& [id, weak] : sessions_) {
    if (auto session = weak.lock()) all.push_back(std::move(session));
  }
  return all;
}

std::vector<SessionInfo> SessionRegistry::List(const auth::Login& caller) const {
  std::vector<SessionInfo> list;
  std::map<uint64_t, uint32_t> id_of_owner;
  uint32_t writer = 0;
  for (const auto& session : All()) {
    std::optional<SessionInfo> info = session->Describe();
    if (!info.has_value()) continue;
    id_of_owner[info->locks.owner] = info->client.session_id;
    if (info->write_lock_time.has_value()) writer = info->client.session_id;
    const bool is_own = !caller.user.empty() && caller.user == info->client.user;
    if (!is_own && caller.role != auth::Role::kAdmin) continue;
    if (!is_own) info->statement = RedactSql(info->statement, kRedactedBytes);
    list.push_back(*std::move(info));
  }
  for (SessionInfo& info : list) {
    if (info.locks.awaits_write_lock) info.waits_for_writer = writer;
    for (const uint64_t owner : info.locks.awaited) {
      if (id_of_owner.contains(owner)) info.waits_for.push_back(id_of_owner[owner]);
    }
  }
  std::stable_sort(list.begin(), list.end(), [](const SessionInfo& a, const SessionInfo& b) {
    return a.client.session_id < b.client.session_id;
  });
  return list;
}

absl::StatusOr<size_t> SessionRegistry::Kill(const KillTarget& target, const auth::Login& caller) {
  const absl::Status why = absl::CancelledError(
      Text("the ", target.is_only_statement ? "statement" : "session", " was killed by ",
           caller.user.empty() ? "an admin" : Text("the user ", caller.user)));
  size_t killed = 0;
  bool is_forbidden = false;
  for (const auto& session : All()) {
    const ClientSession::Match match = session->Kill(target, caller, why);
    killed += match == ClientSession::Match::kYes ? 1 : 0;
    is_forbidden |= match == ClientSession::Match::kForbidden;
  }
  if (killed > 0 || !target.user.empty()) return killed;
  if (!is_forbidden) return absl::NotFoundError(Text("there is no session ", target.id));
  return absl::PermissionDeniedError(
      Text("session ", target.id, " belongs to another user: only an admin may kill it"));
}

absl::Status SessionRegistry::CheckLogin(const auth::Login& login) const {
  const auth::Authenticator* const authenticator = authenticator_;
  return authenticator != nullptr ? authenticator->Check(login) : absl::OkStatus();
}

absl::Status SessionRegistry::CheckLimits(const std::string& user) {
  const auth::Authenticator* const authenticator = authenticator_;
  if (authenticator == nullptr || user.empty()) return absl::OkStatus();
  const auth::LoginLimits limits = authenticator->LimitsOf(user);
  RETURN_IF_ERROR(limits.CheckTime(user, run::WallTime()));
  const auth::Target node = limits.target == auth::Target::kAny ? limits.target : served_target();
  return node == auth::Target::kAny ? absl::OkStatus() : limits.CheckNode(user, node);
}

void SessionRegistry::CloseIfRevoked(ClientSession& session) const {
  const absl::Status let_in = CheckLogin(session.client().login);
  if (!let_in.ok()) session.Close(let_in);
}

void SessionRegistry::EndRevoked() {
  for (const auto& session : All()) CloseIfRevoked(*session);
}

void SessionRegistry::EndBackends(const absl::Status& why) {
  for (const auto& session : All()) session->EndBackend(why);
}

void SessionRegistry::DisconnectAll() {
  for (const auto& session : All()) session->Disconnect();
}

void SessionRegistry::Suspend(const std::string& user, const ClientSession& changer) {
  {
    std::lock_guard lock(mutex_);
    suspended_.insert(user);
    has_suspended_ = true;
  }
  const absl::Status why = UserIsSuspended(user);
  for (const auto& session : All()) {
    if (session.get() != &changer) session->Kill({.user = user}, changer.client().login, why);
  }
}

void SessionRegistry::Resume(const std::string& user) {
  std::lock_guard lock(mutex_);
  suspended_.erase(suspended_.find(user));
  has_suspended_ = !suspended_.empty();
}

absl::Status SessionRegistry::CheckUser(const std::string& user) const {
  if (!has_suspended_) return absl::OkStatus();
  std::lock_guard lock(mutex_);
  return suspended_.contains(user) ? UserIsSuspended(user) : absl::OkStatus();
}

std::optional<SessionInfo> SessionRegistry::FindWriteLockHolder() const {
  for (const auto& session : All()) {
    std::optional<SessionInfo> info = session->Describe();
    if (info.has_value() && info->write_lock_time.has_value()) return info;
  }
  return std::nullopt;
}

std::string SessionRegistry::DescribeLockHolder() const {
  if (const std::optional<SessionInfo> info = FindWriteLockHolder()) {
    const ClientIdentity& holder = info->client;
    return Text("; session ", holder.session_id, holder.user.empty() ? "" : " of user ",
                holder.user, " has held the write lock for ",
                absl::FormatDuration(absl::Trunc(*info->write_lock_time, absl::Milliseconds(1))),
                ", and `sextant session kill ", holder.session_id, "` ends it");
  }
  return "";
}

}  // namespace sextant::sql

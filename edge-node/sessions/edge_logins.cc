// See edge_logins.h.
#include "edge-node/sessions/edge_logins.h"

#include <spdlog/spdlog.h>

#include <utility>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/run/clock.h"
#include "sql/request/wire.h"

namespace sextant::edge {
namespace {

constexpr absl::Duration kRefreshInterval = absl::Seconds(1);
constexpr absl::Duration kRemembered = absl::Minutes(1);
constexpr absl::Duration kLately = absl::Seconds(5);
constexpr absl::Duration kPatience = absl::Seconds(2);

// The rows of one query; users are few.
absl::StatusOr<std::vector<sql::Row>> QueryUsers(client::SqlStream& stream, const char* query) {
  v1::SqlRequest request;
  request.add_statements()->set_sql(query);
  request.set_manages_users(true);
  if (!stream.Send(request)) return stream.end();
  std::vector<sql::Row> rows;
  for (sql::Response response; !response.is_last;) {
    v1::SqlResponse message;
    if (!stream.Receive(&message)) return stream.end();
    response = sql::FromProto(&message);
    if (response.error) return absl::Status(response.error->code, response.error->message);
    for (const sql::StatementResult& part : response.results) {
      rows.insert(rows.end(), part.rows.begin(), part.rows.end());
    }
  }
  return rows;
}

}  // namespace

EdgeLogins::EdgeLogins(Regions* regions, bool needs_login,
                       std::function<absl::Status()> routes_known, std::function<void()> changed)
    : regions_(*regions),
      routes_known_(std::move(routes_known)),
      changed_(std::move(changed)),
      trouble_(absl::UnavailableError("they have not been requested yet")),
      cache_(needs_login) {}

void EdgeLogins::Start() {
  cache_.Start(
      kRefreshInterval, [this] { Refresh(); }, changed_);
}

void EdgeLogins::Stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  lock.unlock();
  cache_.Stop();
}

// Logins that wait together share one query. None waits while the users cannot be read.
void EdgeLogins::ReadUsersAgain(const std::function<void(bool)>& done) {
  std::unique_lock lock(mutex_);
  if (is_stopped_ || !trouble_.ok()) {
    lock.unlock();
    return done(false);
  }
  // The change may have come just after the refusal, and before this call.
  cache_.Refresh(
      [this, done, asked = run::Now()] { done(changed_at_.load() + kRefreshInterval >= asked); });
}

void EdgeLogins::Refresh() {
  absl::StatusOr<sql::Users> users = Read();
  if (!users.ok()) users = Read();  // elsewhere, if the node is gone
  if (users.ok() && cache_.Set(*users)) {
    changed_at_ = run::Now();
    changed_();
  }
  std::lock_guard lock(mutex_);
  if (!users.ok() && users.status() != trouble_) {
    spdlog::warn("the users cannot be read{}", rpc::Fields("error", users.status()));
  }
  trouble_ = users.status();
}

absl::StatusOr<sql::Users> EdgeLogins::Read() {
  ASSIGN_OR_RETURN(
      const std::unique_ptr<client::SqlStream> stream,
      regions_.Open({.is_for_edge = true}, run::Now() + kPatience, [] { return false; }));
  absl::StatusOr<sql::Users> users =
      sql::ReadUsers([&](const char* query) { return QueryUsers(*stream, query); });
  if (absl::IsUnavailable(users.status())) regions_.Suspect(stream->address());
  return users;
}

absl::Status EdgeLogins::CheckReadWithin(absl::Duration limit) const {
  if (cache_.age() < limit) return absl::OkStatus();
  std::lock_guard lock(mutex_);
  return absl::UnavailableError(Text("the edge cannot read the users from any region: ",
                                     trouble_.ok() ? "the answer is late" : trouble_.message()));
}

absl::Status EdgeLogins::CheckKnown() const { return CheckReadWithin(kRemembered); }

absl::Status EdgeLogins::CheckReadLately() const { return CheckReadWithin(kLately); }

bool EdgeLogins::IsEdgeRefused() const {
  std::lock_guard lock(mutex_);
  return absl::IsUnauthenticated(trouble_) || absl::IsPermissionDenied(trouble_);
}

absl::StatusOr<auth::Login> EdgeLogins::LetIn(absl::StatusOr<auth::Login> login) const {
  RETURN_IF_ERROR(CheckKnown());  // first, for the cache does not know why it is empty or old
  if (!login.ok()) return login;
  RETURN_IF_ERROR(routes_known_());
  const absl::Status route = regions_.WithRouter(
      [&](const Router& router) { return router.CheckRoute(login->user, run::Now()); });
  if (!route.ok()) return absl::UnauthenticatedError(route.message());
  return login;
}

bool EdgeLogins::IsLoginRequired() const { return cache_.book().IsLoginRequired(); }

absl::StatusOr<auth::Login> EdgeLogins::WithoutLogin() const {
  return LetIn(cache_.book().WithoutLogin());
}
absl::StatusOr<auth::Login> EdgeLogins::WithPassword(std::string_view user,
                                                     std::string_view password) {
  return LetIn(cache_.book().WithPassword(user, password));
}
absl::StatusOr<auth::Login> EdgeLogins::WithToken(std::string_view token) {
  return LetIn(cache_.book().WithToken(token));
}
absl::StatusOr<auth::Login> EdgeLogins::WithNativePassword(std::string_view user,
                                                           std::string_view scramble,
                                                           std::string_view reply) {
  return LetIn(cache_.book().WithNativePassword(user, scramble, reply));
}
absl::StatusOr<auth::Login> EdgeLogins::WithSha2Password(std::string_view user,
                                                         std::string_view scramble,
                                                         std::string_view reply) {
  return LetIn(cache_.book().WithSha2Password(user, scramble, reply));
}

}  // namespace sextant::edge

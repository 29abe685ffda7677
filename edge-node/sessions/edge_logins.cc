// See edge_logins.h.
#include "edge-node/sessions/edge_logins.h"

#include <spdlog/spdlog.h>

#include <utility>

#include "common/auth/user_table.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/run/clock.h"

namespace sextant::edge {
namespace {

constexpr absl::Duration kInterval = absl::Seconds(1);
constexpr absl::Duration kRemembered = absl::Minutes(1);
constexpr absl::Duration kPatience = absl::Seconds(2);

// The rows of one query; users are few.
absl::StatusOr<v1::StatementResult> Ask(client::SqlStream& stream, const char* query) {
  v1::SqlRequest request;
  request.add_statements()->set_sql(query);
  request.set_manages_users(true);
  if (!stream.Send(request)) return stream.end();
  v1::StatementResult result;
  for (v1::SqlResponse response; !response.is_last();) {
    if (!stream.Receive(&response)) return stream.end();
    if (response.has_error()) {
      return absl::Status(static_cast<absl::StatusCode>(response.error().code()),
                          response.error().message());
    }
    for (const v1::StatementResult& part : response.results()) result.MergeFrom(part);
  }
  return result;
}

std::string BytesOf(const v1::SqlValue& value) {
  return value.kind_case() == v1::SqlValue::kText ? value.text() : value.blob();
}

absl::StatusOr<std::vector<auth::User>> ReadFrom(client::SqlStream& stream) {
  ASSIGN_OR_RETURN(const v1::StatementResult tables, Ask(stream, auth::kHasUserTable));
  std::vector<auth::User> users;
  if (tables.rows_size() == 0 || tables.rows(0).values(0).integer() == 0) return users;
  ASSIGN_OR_RETURN(const v1::StatementResult rows, Ask(stream, auth::kSelectUsers));
  for (const v1::Row& row : rows.rows()) {
    users.push_back(auth::UserOf(BytesOf(row.values(0)), BytesOf(row.values(1)),
                                 BytesOf(row.values(2)), BytesOf(row.values(3))));
  }
  return users;
}

}  // namespace

EdgeLogins::EdgeLogins(Regions* regions, bool needs_login,
                       std::function<absl::Status()> routes_known, std::function<void()> changed)
    : regions_(*regions),
      routes_known_(std::move(routes_known)),
      changed_(std::move(changed)),
      book_(needs_login, [] { return run::Now(); }),
      trouble_(absl::UnavailableError("they were not asked for yet")) {}

void EdgeLogins::Start() {
  thread_ = run::Thread([this] { Run(); });
}

void EdgeLogins::Stop() {
  {
    std::lock_guard lock(mutex_);
    is_stopping_ = true;
    stopped_.notify_all();
  }
  if (thread_.joinable()) thread_.join();
}

void EdgeLogins::Run() {
  std::unique_lock lock(mutex_);
  while (!is_stopping_) {
    lock.unlock();
    absl::StatusOr<std::vector<auth::User>> users = Read();
    if (!users.ok()) users = Read();  // elsewhere, if the node is gone
    if (users.ok() && book_.SetUsers(*users)) changed_();
    lock.lock();
    if (users.ok()) {
      read_at_ = run::Now();
    } else if (trouble_.ok()) {
      spdlog::warn("the users cannot be read{}", rpc::Fields("error", users.status()));
    }
    trouble_ = users.status();
    stopped_.wait_for(lock, kInterval, [this] { return is_stopping_; });
  }
}

absl::StatusOr<std::vector<auth::User>> EdgeLogins::Read() {
  ASSIGN_OR_RETURN(
      const std::unique_ptr<client::SqlStream> stream,
      regions_.Open({.is_for_edge = true}, run::Now() + kPatience, [] { return false; }));
  const absl::StatusOr<std::vector<auth::User>> users = ReadFrom(*stream);
  if (absl::IsUnavailable(users.status())) regions_.Suspect(stream->address());
  return users;
}

absl::Status EdgeLogins::CheckKnown() const {
  std::lock_guard lock(mutex_);
  if (read_at_ != Instant::Min() && run::Now() - read_at_ < kRemembered) return absl::OkStatus();
  return absl::UnavailableError(
      Text("the edge cannot ask any region who its users are: ", trouble_.message()));
}

absl::StatusOr<auth::Login> EdgeLogins::LetIn(absl::StatusOr<auth::Login> login) const {
  if (!login.ok()) return login;
  RETURN_IF_ERROR(CheckKnown());
  RETURN_IF_ERROR(routes_known_());
  const absl::Status route = regions_.WithRouter(
      [&](const Router& router) { return router.CheckRoute(login->user, run::Now()); });
  if (!route.ok()) return absl::UnauthenticatedError(route.message());
  return login;
}

bool EdgeLogins::IsLoginRequired() const { return book_.IsLoginRequired(); }

absl::StatusOr<auth::Login> EdgeLogins::WithoutLogin() const {
  // The book does not know why it is empty.
  if (const absl::Status known = CheckKnown(); !known.ok()) return known;
  return LetIn(book_.WithoutLogin());
}
absl::StatusOr<auth::Login> EdgeLogins::WithPassword(std::string_view user,
                                                     std::string_view password) {
  RETURN_IF_ERROR(CheckKnown());
  return LetIn(book_.WithPassword(user, password));
}
absl::StatusOr<auth::Login> EdgeLogins::WithToken(std::string_view token) {
  RETURN_IF_ERROR(CheckKnown());
  return LetIn(book_.WithToken(token));
}
absl::StatusOr<auth::Login> EdgeLogins::WithNativePassword(std::string_view user,
                                                           std::string_view scramble,
                                                           std::string_view reply) {
  RETURN_IF_ERROR(CheckKnown());
  return LetIn(book_.WithNativePassword(user, scramble, reply));
}
absl::StatusOr<auth::Login> EdgeLogins::WithSha2Password(std::string_view user,
                                                         std::string_view scramble,
                                                         std::string_view reply) {
  RETURN_IF_ERROR(CheckKnown());
  return LetIn(book_.WithSha2Password(user, scramble, reply));
}

}  // namespace sextant::edge

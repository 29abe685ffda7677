// See database_users.h.
#include "compute-node/service/database_users.h"

#include <spdlog/spdlog.h>

#include <string_view>
#include <utility>

#include "common/auth/user_table.h"
#include "common/rpc/logging.h"
#include "common/run/outcome.h"

namespace sextant::server {
namespace {

constexpr absl::Duration kInterval = absl::Milliseconds(200);

absl::StatusOr<std::vector<sql::Row>> QueryUsers(sql::SqlExecutor& executor, const char* query) {
  const run::Outcome<sql::Response> answer;
  executor.Batch(
      {.statements = {{.sql = query}}, .manages_users = true},
      [answer](sql::Response response) { answer.Set(std::move(response)); }, "users");
  sql::Response response = answer.Take();
  if (!response.error.has_value()) return std::move(response.results[0].rows);
  // Another engine's volume: it holds no SQL, and so no users.
  const sql::Error& error = *response.error;
  const bool is_no_database =
      error.code == absl::StatusCode::kInvalidArgument && error.sqlite_code == 0;
  if (is_no_database && query == std::string_view(auth::kHasUserTable))
    return std::vector<sql::Row>();
  return absl::Status(error.code, error.message);
}

}  // namespace

DatabaseUsers::DatabaseUsers(bool needs_login, std::function<void()> changed)
    : changed_(std::move(changed)),
      executor_(absl::UnavailableError("no database is served")),
      cache_(needs_login) {
  cache_.Start(kInterval, [this] { ReadIfChanged(); });
}

bool DatabaseUsers::is_known() const {
  std::lock_guard lock(mutex_);
  return is_known_;
}

void DatabaseUsers::Attach(sql::SqlExecutor* executor, std::function<void()> known) {
  executor_.Attach(executor);
  std::lock_guard lock(mutex_);
  seen_ = std::nullopt;
  cache_.Refresh();
  if (is_known_) {
    known();
  } else {
    known_ = std::move(known);
  }
}

void DatabaseUsers::Detach(const absl::Status& why) {
  executor_.Detach(why);
  std::lock_guard lock(mutex_);
  known_ = nullptr;
}

void DatabaseUsers::ReadIfChanged() {
  const auto executor = executor_.Take();
  if (!executor.ok()) return;
  const Lsn now = (*executor)->engine().vdl();
  {
    std::lock_guard lock(mutex_);
    if (seen_ == now) return;
  }
  const absl::StatusOr<sql::Users> users =
      sql::ReadUsers([&](const char* query) { return QueryUsers(**executor, query); });
  if (!users.ok()) {
    spdlog::debug("the users cannot be read now{}", rpc::Fields("error", users.status()));
    return;
  }
  const bool has_changed = cache_.Set(*users);
  {
    std::lock_guard lock(mutex_);
    seen_ = now;
    is_known_ = true;
    if (known_) std::exchange(known_, nullptr)();
  }
  if (has_changed) changed_();
}

}  // namespace sextant::server

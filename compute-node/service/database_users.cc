// See database_users.h.
#include "compute-node/service/database_users.h"

#include <spdlog/spdlog.h>

#include <string>
#include <utility>

#include "common/auth/user_table.h"
#include "common/base/status.h"
#include "common/rpc/logging.h"
#include "common/run/outcome.h"

namespace sextant::server {
namespace {

constexpr absl::Duration kInterval = absl::Milliseconds(200);

sql::Response Ask(sql::SqlExecutor& executor, const char* query) {
  const run::Outcome<sql::Response> answer;
  executor.Batch(
      {.statements = {{.sql = query}}, .manages_users = true},
      [answer](sql::Response response) { answer.Set(std::move(response)); }, "users");
  return answer.Take();
}

std::string BytesOf(const sql::Value& value) {
  if (const auto* text = std::get_if<std::string>(&value)) return *text;
  const auto* blob = std::get_if<sql::Blob>(&value);
  return blob != nullptr ? blob->bytes : "";
}

}  // namespace

DatabaseUsers::DatabaseUsers(bool needs_login, std::function<void()> changed)
    : changed_(std::move(changed)),
      book_(needs_login, [] { return run::Now(); }),
      executor_(absl::UnavailableError("no database is served")),
      thread_([this] { Run(); }) {}

DatabaseUsers::~DatabaseUsers() {
  {
    std::lock_guard lock(mutex_);
    is_stopping_ = true;
    woken_.notify_all();
  }
  thread_.join();
}

bool DatabaseUsers::is_known() const {
  std::lock_guard lock(mutex_);
  return is_known_;
}

void DatabaseUsers::Attach(sql::SqlExecutor* executor, std::function<void()> known) {
  executor_.Attach(executor);
  std::lock_guard lock(mutex_);
  seen_ = std::nullopt;
  is_wanted_ = true;
  woken_.notify_all();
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

void DatabaseUsers::WhenCurrent(std::function<void()> done) {
  std::lock_guard lock(mutex_);
  waiting_.push_back(std::move(done));
  is_wanted_ = true;
  woken_.notify_all();
}

void DatabaseUsers::Run() {
  std::unique_lock lock(mutex_);
  for (;;) {
    woken_.wait_for(lock, kInterval, [this] { return is_stopping_ || is_wanted_; });
    const bool is_over = is_stopping_;
    is_wanted_ = false;
    const auto waiting = std::exchange(waiting_, {});
    lock.unlock();
    if (!is_over) Look();
    for (const auto& done : waiting) done();
    if (is_over) return;
    lock.lock();
  }
}

void DatabaseUsers::Look() {
  const auto executor = executor_.Take();
  if (!executor.ok()) return;
  const Lsn now = (*executor)->engine().vdl();
  {
    std::lock_guard lock(mutex_);
    if (seen_ == now) return;
  }
  const absl::StatusOr<std::vector<auth::User>> users = Read(**executor);
  if (!users.ok()) {
    spdlog::debug("the users cannot be read now{}", rpc::Fields("error", users.status()));
    return;
  }
  const bool are_others = book_.SetUsers(*users);
  {
    std::lock_guard lock(mutex_);
    seen_ = now;
    is_known_ = true;
    if (known_) std::exchange(known_, nullptr)();
  }
  if (are_others) changed_();
}

absl::StatusOr<std::vector<auth::User>> DatabaseUsers::Read(sql::SqlExecutor& executor) {
  const auto failure = [](const sql::Response& response) {
    return absl::Status(response.error->code, response.error->message);
  };
  const sql::Response tables = Ask(executor, auth::kHasUserTable);
  if (tables.error.has_value()) {
    // Another engine's volume: it holds no SQL, and so no users.
    const bool is_no_database =
        tables.error->code == absl::StatusCode::kInvalidArgument && tables.error->sqlite_code == 0;
    if (is_no_database) return std::vector<auth::User>();
    return failure(tables);
  }
  if (tables.results[0].rows[0][0] == sql::Value(int64_t{0})) return std::vector<auth::User>();
  const sql::Response rows = Ask(executor, auth::kSelectUsers);
  if (rows.error.has_value()) return failure(rows);
  std::vector<auth::User> users;
  for (const sql::Row& row : rows.results[0].rows) {
    users.push_back(
        auth::UserOf(BytesOf(row[0]), BytesOf(row[1]), BytesOf(row[2]), BytesOf(row[3])));
  }
  return users;
}

}  // namespace sextant::server

// See database_users.h.
#include "compute-node/service/database_users.h"

#include <spdlog/spdlog.h>

#include <string_view>
#include <utility>

#include "backup/files/foreign_page_finder.h"
#include "common/auth/user_table.h"
#include "common/rpc/logging.h"
#include "common/run/await.h"
#include "sql/sqlite/page_one.h"

namespace sextant::server {
namespace {

constexpr absl::Duration kInterval = absl::Milliseconds(200);

absl::StatusOr<std::vector<sql::Row>> QueryUsers(sql::SqlExecutor& executor, const char* query) {
  sql::Response response = run::Await<sql::Response>([&](const auto& done) {
    executor.Batch({.statements = {{.sql = query}}, .manages_users = true}, done, "users");
  });
  if (!response.error.has_value()) return std::move(response.results[0].rows);
  // Another engine's volume: it holds no SQL, and so no users.
  const sql::Error& error = *response.error;
  const bool is_no_database =
      error.code == absl::StatusCode::kInvalidArgument && error.sqlite_code == 0;
  if (is_no_database && query == std::string_view(auth::kHasUserTable))
    return std::vector<sql::Row>();
  return absl::Status(error.code, error.message);
}

// SQLite changes no row without writing one of these, and creates the table in page one. It counts
// pages from one.
std::vector<PageNo> PagesOfUsers(sql::SqlExecutor& executor) {
  const auto rows =
      QueryUsers(executor, "SELECT pageno FROM dbstat('main') WHERE name = '_sextant_user'");
  std::vector<PageNo> pages;
  if (!rows.ok()) return pages;
  if (rows->empty()) return {sql::kPageOne};
  for (const sql::Row& row : *rows) {
    const auto* const number = std::get_if<int64_t>(row.data());
    if (number == nullptr) return {};
    pages.emplace_back(*number - 1);
  }
  return pages;
}

// OUT_OF_RANGE: an import is unfinished.
absl::StatusOr<bool> HasTables(sql::SqlExecutor& executor) {
  const auto rows = QueryUsers(executor, "SELECT 1 FROM main.sqlite_schema LIMIT 1");
  if (!rows.ok()) return rows.status();
  return !rows->empty();
}

}  // namespace

DatabaseUsers::DatabaseUsers(bool needs_login, std::function<void()> changed)
    : changed_(std::move(changed)),
      executor_(absl::UnavailableError("no database is served")),
      cache_(needs_login) {
  cache_.Start(
      kInterval, [this] { ReadIfChanged(); },
      [this] {
        if (const auto executor = executor_.Take(); executor.ok()) changed_();
      });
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

std::optional<Lsn> DatabaseUsers::Shown() {
  const auto executor = executor_.Take();
  return executor.ok() ? std::optional((*executor)->engine().vdl()) : std::nullopt;
}

bool DatabaseUsers::AreCurrent() {
  const auto executor = executor_.Take();
  if (!executor.ok()) return true;
  const Lsn now = (*executor)->engine().vdl();
  std::unique_lock lock(mutex_);
  if (!seen_.has_value() || *seen_ >= now) return seen_.has_value();
  const Lsn since = *seen_;
  const std::vector<PageNo> pages = pages_;
  lock.unlock();
  return !pages.empty() && (*executor)->engine().AreUnchanged(pages, since, now);
}

void DatabaseUsers::WhenCurrent(std::function<void(absl::Status)> done) {
  cache_.Refresh([this, shown = Shown(), done = std::move(done)] {
    std::unique_lock lock(mutex_);
    const bool is_read = seen_ >= shown;
    lock.unlock();
    done(is_read || !Shown().has_value()
             ? absl::OkStatus()
             : absl::UnavailableError("this node cannot read its users now: connect again"));
  });
}

absl::Status DatabaseUsers::AwaitCurrent() {
  if (AreCurrent()) return absl::OkStatus();
  return run::Await([&](const auto& done) { WhenCurrent(done); });
}

absl::Status DatabaseUsers::CheckNoImport() const {
  std::lock_guard lock(mutex_);
  return no_import_;
}

bool DatabaseUsers::WasRemoved(const std::string& user) const {
  std::lock_guard lock(mutex_);
  const auto found = is_removed_.find(user);
  return found != is_removed_.end() && found->second;
}

void DatabaseUsers::NoteNames(const sql::Users& users) {
  std::lock_guard lock(mutex_);
  for (auto& [name, is_removed] : is_removed_) is_removed = true;
  for (const auth::User& user : users) is_removed_[user.name] = false;
}

// The commits of another engine cost no query. Page one changes when the table moves or is dropped.
bool DatabaseUsers::SkipIfUnchanged(sql::SqlEngine& engine, Lsn now) {
  std::unique_lock lock(mutex_);
  if (!seen_.has_value() || *seen_ >= now || pages_.empty()) return seen_ == now;
  const Lsn since = *seen_;
  std::vector<PageNo> pages = pages_;
  lock.unlock();
  pages.push_back(sql::kPageOne);
  if (!engine.AreUnchanged(pages, since, now)) return false;
  lock.lock();
  if (seen_ != since) return false;  // another executor was attached
  seen_ = now;
  return true;
}

void DatabaseUsers::ReadIfChanged() {
  const auto executor = executor_.Take();
  if (!executor.ok()) return;
  const Lsn now = (*executor)->engine().vdl();
  if (SkipIfUnchanged((*executor)->engine(), now)) return;
  // This comes first, so that the users are at least as new as the tables.
  const absl::StatusOr<bool> has_tables =
      had_tables_ ? absl::StatusOr<bool>(true) : HasTables(**executor);
  const absl::StatusOr<sql::Users> users =
      sql::ReadUsers([&](const char* query) { return QueryUsers(**executor, query); });
  if (!users.ok()) {
    spdlog::debug("the users cannot be read now{}", rpc::Fields("error", users.status()));
    return;
  }
  std::vector<PageNo> pages = PagesOfUsers(**executor);
  if (!has_tables.ok()) pages.clear();
  // An import begins with this page.
  if (!pages.empty() && !has_tables.value_or(false)) pages.emplace_back(backup::kImportNotePage);
  const bool has_changed = cache_.Set(*users);
  if (has_changed) NoteNames(*users);
  {
    std::lock_guard lock(mutex_);
    is_known_ = true;
    if (known_) std::exchange(known_, nullptr)();
  }
  if (has_changed) changed_();
  // Only now have the sessions and streams of revoked users ended.
  std::lock_guard lock(mutex_);
  seen_ = now;
  pages_ = std::move(pages);
  no_import_ = absl::IsOutOfRange(has_tables.status()) ? has_tables.status() : absl::OkStatus();
  had_tables_ = has_tables.value_or(false);
}

}  // namespace sextant::server

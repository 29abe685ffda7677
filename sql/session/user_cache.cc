// See user_cache.h.
#include "sql/session/user_cache.h"

#include <utility>

#include "common/auth/user_table.h"
#include "common/base/status.h"
#include "common/run/clock.h"

namespace sextant::sql {

// A limit that this release does not understand locks the user out.
auth::User UserOfRow(const Row& row) {
  const auto text = [&](size_t i) { return i < row.size() ? ToText(row[i]) : ""; };
  const auto has = [&](size_t i) { return i < row.size() && row[i] != Value(); };
  auth::User user = auth::UserOf(text(0), text(1), text(2), text(3));
  if (has(4)) {
    const auto* const seconds = std::get_if<int64_t>(&row[4]);
    user.limits.expires = absl::FromUnixSeconds(seconds != nullptr ? *seconds : 0);
  }
  const auto target = has(5) ? auth::TargetNamed(text(5)) : auth::Target::kAny;
  user.limits.target = target.value_or(auth::Target::kAny);
  if (!target.has_value()) user.limits.expires = absl::UnixEpoch();
  return user;
}

absl::StatusOr<Users> ReadUsers(
    const std::function<absl::StatusOr<std::vector<Row>>(const char* sql)>& query) {
  Users users;
  ASSIGN_OR_RETURN(const std::vector<Row> tables, query(auth::kHasUserTable));
  if (tables.empty() || tables[0][0] == Value(int64_t{0})) return users;
  ASSIGN_OR_RETURN(const std::vector<Row> rows, query(auth::kSelectUsers));
  for (const Row& row : rows) users.push_back(UserOfRow(row));
  return users;
}

UserCache::UserCache(bool needs_login) : book_(needs_login, run::Now, run::WallTime) {}

void UserCache::Start(absl::Duration interval, std::function<void()> read,
                      std::function<void()> expired) {
  task_.Start("users", [this, interval, read = std::move(read), expired = std::move(expired)] {
    if (book_.TakeExpiries()) expired();
    std::unique_lock lock(mutex_);
    const auto waiting = std::exchange(waiting_, {});
    lock.unlock();
    read();
    for (const auto& done : waiting) done();
    return interval;
  });
}

void UserCache::Stop() {
  task_.Stop();
  std::unique_lock lock(mutex_);
  const auto waiting = std::exchange(waiting_, {});
  lock.unlock();
  for (const auto& done : waiting) done();
}

bool UserCache::Set(const Users& users) {
  const bool has_changed = book_.SetUsers(users);
  read_at_ = run::Now();
  return has_changed;
}

void UserCache::Refresh(std::function<void()> done) {
  std::lock_guard lock(mutex_);
  waiting_.push_back(std::move(done));
  task_.WakeNow();
}

absl::Duration UserCache::age() const {
  const Instant read_at = read_at_;
  return read_at == Instant::Min() ? absl::InfiniteDuration() : run::Now() - read_at;
}

}  // namespace sextant::sql

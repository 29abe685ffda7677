// See user_cache.h.
#include "sql/session/user_cache.h"

#include <utility>

#include "common/auth/user_table.h"
#include "common/base/status.h"
#include "common/run/clock.h"

namespace sextant::sql {

absl::StatusOr<Users> ReadUsers(
    const std::function<absl::StatusOr<std::vector<Row>>(const char* sql)>& query) {
  Users users;
  ASSIGN_OR_RETURN(const std::vector<Row> tables, query(auth::kHasUserTable));
  if (tables.empty() || tables[0][0] == Value(int64_t{0})) return users;
  ASSIGN_OR_RETURN(const std::vector<Row> rows, query(auth::kSelectUsers));
  for (const Row& row : rows) {
    users.push_back(auth::UserOf(ToText(row[0]), ToText(row[1]), ToText(row[2]), ToText(row[3])));
  }
  return users;
}

UserCache::UserCache(bool needs_login) : book_(needs_login, [] { return run::Now(); }) {}

void UserCache::Start(absl::Duration interval, std::function<void()> read) {
  task_.Start("users", [this, interval, read = std::move(read)] {
    std::unique_lock lock(mutex_);
    const auto waiting = std::exchange(waiting_, {});
    lock.unlock();
    read();
    for (const auto& done : waiting) done();
    return interval;
  });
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

// UserCache is a server's copy of the database's users. A background thread reads them from a
// source: the executor of a compute node, or the regions behind an edge.
//
// Thread-safety: Start and Stop from the owner; the other methods from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/auth/user_registry.h"
#include "common/base/instant.h"
#include "common/run/periodic_task.h"
#include "sql/request/value.h"

namespace sextant::sql {

using Users = std::vector<auth::User>;

// Of a row of auth::kSelectUsers.
auth::User UserOfRow(const Row& row);
// `query` runs one statement with manages_users. A database without the table has no users.
absl::StatusOr<Users> ReadUsers(
    const std::function<absl::StatusOr<std::vector<Row>>(const char* sql)>& query);

class UserCache {
 public:
  explicit UserCache(bool needs_login);

  // Calls `read` every `interval`. It passes what it has read to Set. Before that, it calls
  // `expired` if a login has.
  void Start(absl::Duration interval, std::function<void()> read, std::function<void()> expired);
  // Also calls each `done` of Refresh that still waits.
  void Stop();
  // Returns true when the users become known, and whenever they change.
  bool Set(const Users& users);
  // Reads the users now, and then calls `done`, even if they could not be read.
  void Refresh(std::function<void()> done = [] {});

  auth::UserRegistry& book() { return book_; }
  const auth::UserRegistry& book() const { return book_; }
  // Since the last Set; infinite before the first.
  absl::Duration age() const;

 private:
  auth::UserRegistry book_;
  std::atomic<Instant> read_at_{Instant::Min()};
  std::mutex mutex_;  // of what follows
  std::vector<std::function<void()>> waiting_;
  run::PeriodicTask task_;
};

}  // namespace sextant::sql

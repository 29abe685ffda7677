// The part of RequestRun that waits until a statement may write: for the write lock, and for room
// in the log.
#include <algorithm>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/request_run.h"

namespace sextant::sql {

Task<bool> RequestRun::PrepareToWrite() {
  if (!session_.holds_write_lock()) {
    const bool has_lock = co_await TakeWriteLock();
    if (!has_lock) co_return false;
  }
  for (;;) {
    const absl::Status room = session_.executor().engine().CheckWrite();
    if (room.ok()) co_return true;
    const bool is_full = absl::IsResourceExhausted(room);
    bool may_retry = is_full && !session_.is_cancelled();
    if (may_retry) may_retry = co_await BackOff();
    if (!may_retry) co_return Fail(ErrorFromStatus(room, is_full));
  }
}

Task<bool> RequestRun::TakeWriteLock(absl::Duration limit) {
  if (session_.is_cancelled()) co_return FailCancelled();
  if (RefusesUser(auth::Permission::kWriteRows)) co_return false;
  compute::WriteLock& write_lock = session_.executor().write_lock();
  const Instant start = run::Now();
  const absl::Duration patience = std::min(wait_left_, limit);
  using Granted = absl::StatusOr<compute::WriteLock::Guard>;
  Task<Granted> granted = AwaitOrCancel<Granted>(
      [&write_lock, patience](compute::WriteLock::Granted done) {
        write_lock.Acquire(patience, std::move(done));
      },
      &pool(), /*is_interruptible=*/true);
  Granted guard = co_await granted;
  CountWait(start);
  if (session_.is_cancelled()) co_return FailCancelled();
  if (!guard.ok()) {
    const std::string message =
        absl::IsDeadlineExceeded(guard.status())
            ? Text("timed out waiting for the write lock after ", absl::FormatDuration(timeout_),
                   ", nothing was changed: retry, or give a longer timeout")
            : std::string(View(guard.status().message()));
    Error error = ErrorFromStatus(absl::Status(guard.status().code(), message), true);
    error.is_write_lock_timeout = absl::IsDeadlineExceeded(guard.status());
    co_return Fail(std::move(error));
  }
  if (RefusesLate()) co_return false;  // granted in time, but no thread was free to go on with it
  if (RefusesUnrouted()) co_return false;
  session_.TakeWriteLock(*std::move(guard));
  co_return true;
}

Task<bool> RequestRun::BackOff() {
  const absl::Duration delay = backoff_.Next();
  if (wait_left_ <= delay) co_return false;
  const Instant start = run::Now();
  run::WorkerPool& timers = pool();
  Callback<bool> passed(
      [&timers, delay](Callback<bool>::Done done) {
        timers.After(delay, [done = std::move(done)] { done(true); });
      },
      nullptr);  // timers run on the pool
  co_await passed;
  CountWait(start);
  co_return true;
}

Task<bool> RequestRun::PrepareToRunAgain() {
  if (!session_.holds_write_lock() && !connection().in_transaction()) {
    const bool has_lock = co_await TakeWriteLock();
    if (!has_lock) co_return false;
  }
  const bool has_waited = co_await BackOff();
  co_return has_waited;
}

// BUSY at a commit is back-pressure: nothing is lost, the same step may pass soon. BUSY without the
// ticket comes from the rare statement that writes though SQLite calls it read-only (PRAGMA
// optimize).
bool RequestRun::ShouldRunAgain(int code, sqlite3_stmt* stmt) {
  if (code != SQLITE_BUSY || session_.is_cancelled()) return false;
  const bool is_control_commit = !IsWrite(stmt) && connection().in_transaction();
  return is_control_commit || !connection().in_transaction();
}

}  // namespace sextant::sql

// See write_access.h.
#include "compute-node/sql/write_access.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"

namespace sextant::sql {
namespace {

Task<absl::StatusOr<compute::WriteLock::Guard>> QueueForWriteLock(RequestContext& context,
                                                                  absl::Duration limit) {
  using Granted = absl::StatusOr<compute::WriteLock::Guard>;
  // Each waiter keeps a connection. Users can be revoked however long the queue is.
  const size_t most = context.options().max_sessions;
  if (context.executor().lock_waiters().of_write_lock >= most && !context.request().manages_users) {
    co_return absl::ResourceExhaustedError(
        Text("too many SQL sessions wait for the write lock: ", most,
             " (--sql-max-sessions); nothing was changed, retry later"));
  }
  const absl::Duration wait_left = context.wait_left(), excused = context.excused_time();
  const Instant deadline = run::Now() + wait_left;
  Task<Granted> granted = context.Await<Granted>(
      [&context, limit](absl::Duration patience, compute::WriteLock::Granted done) {
        // A limit prevents a deadlock across shards, so nothing extends it.
        compute::WriteLock::Excused watch;
        if (limit == absl::InfiniteDuration()) watch = context.WatchExcusedTime();
        context.session().locks().OnDeadlock([done] { done(absl::AbortedError("a deadlock")); });
        context.executor().write_lock().Acquire(std::min(patience, limit), std::move(done),
                                                std::move(watch));
      },
      &context.pool(), /*is_interruptible=*/true);
  context.session().SetAwaitsWriteLock(true);
  Granted guard = co_await granted;
  context.session().SetAwaitsWriteLock(false);
  const absl::Duration left = (deadline - run::Now()) + (context.excused_time() - excused);
  context.SetWaitLeft(std::clamp(left, absl::ZeroDuration(), wait_left));
  co_return guard;
}

}  // namespace

bool CheckMayWrite(RequestContext& context) {
  if (!context.Check(auth::CheckMay(context.request().role, auth::Permission::kWriteRows))) {
    return false;
  }
  if (context.is_in_past() || context.session().is_in_past()) {
    return context.Check(absl::InvalidArgumentError("the past cannot be written: leave as_of out"));
  }
  if (context.options().is_read_only) return context.Fail(NotTheWriter(context.options()));
  return !context.session().is_read_only() ||
         context.Check(absl::InvalidArgumentError(
             "this transaction was begun READ ONLY: end it, then write"));
}

Error NotTheWriter(const SqlOptions& options) {
  Error error{.code = absl::StatusCode::kFailedPrecondition, .is_nothing_done = true};
  if (options.find_writer) error.writer = options.find_writer();
  error.message = error.writer.has_value()
                      ? Text("this node only reads: the writer is ", error.writer->node, " (",
                             error.writer->address, "), write there")
                      : "this node only reads, and knows of no writer now: ask the others";
  return error;
}

bool CheckNotSplit(RequestContext& context) {
  const Session& session = context.session();
  if (!session.can_be_routed() || context.request().shard || !context.executor().is_sharded()) {
    return true;
  }
  const bool has_settings = context.connection().is_tainted() || session.has_named_locks();
  return context.Fail(
      {.code = absl::StatusCode::kAborted,
       .sqlite_code = SQLITE_BUSY_SNAPSHOT,
       .message = Text("the database was split into shards: ",
                       has_settings ? "connect again, and repeat the session's settings"
                                    : "retry the transaction"),
       .is_retriable = !has_settings});
}

Task<bool> TakeWriteLock(RequestContext& context, absl::Duration limit) {
  Session& session = context.session();
  if (session.is_cancelled()) co_return context.FailCancelled();
  if (!context.Check(auth::CheckMay(context.request().role, auth::Permission::kWriteRows))) {
    co_return false;
  }
  if (!session.locks().BeginWriteLockWait()) co_return FailDeadlock(context);
  absl::StatusOr<compute::WriteLock::Guard> guard = co_await QueueForWriteLock(context, limit);
  if (!session.locks().EndWriteLockWait()) co_return FailDeadlock(context);
  if (session.is_cancelled()) co_return context.FailCancelled();
  if (absl::IsDeadlineExceeded(guard.status())) {
    co_return context.Fail(
        {.code = absl::StatusCode::kDeadlineExceeded,
         .message = Text("timed out waiting for the write lock after ",
                         absl::FormatDuration(context.request().timeout),
                         ", nothing was changed: retry, or give a longer timeout"),
         .is_retriable = true,
         .is_write_lock_timeout = true});
  }
  // It may have been granted in time, while no thread was free to go on with it.
  if (!context.Check(guard.status(), /*is_retriable=*/true) || !context.CheckNotLate() ||
      !CheckNotSplit(context)) {
    co_return false;
  }
  session.TakeWriteLock(*std::move(guard));
  co_return true;
}

Task<bool> PrepareToWrite(RequestContext& context) {
  if (!context.session().holds_write_lock()) {
    const bool has_lock = co_await TakeWriteLock(context);
    if (!has_lock) co_return false;
  }
  for (;;) {
    const absl::Status room = context.executor().engine().CheckWrite();
    const bool is_full = absl::IsResourceExhausted(room);
    bool may_retry = is_full && !context.session().is_cancelled();
    if (may_retry) may_retry = co_await context.BackOff();
    if (!may_retry) co_return context.Check(room, /*is_retriable=*/is_full);
  }
}

}  // namespace sextant::sql

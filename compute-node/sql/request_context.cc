// See request_context.h.
#include "compute-node/sql/request_context.h"

#include <algorithm>

#include "common/base/text.h"
#include "compute-node/sql/sql_error.h"

namespace sextant::sql {

RequestContext::RequestContext(Session& session, Request request, bool is_one_shot)
    : session_(session),
      request_(std::move(request)),
      has_default_timeout_(request_.timeout <= absl::ZeroDuration()),
      is_one_shot_(is_one_shot),
      wait_left_(executor().TimeoutOf(request_)) {
  request_.timeout = wait_left_;
  CountWait(*request_.waits_since);
}

void RequestContext::CountWait(Instant since) {
  const Instant now = run::Now();
  wait_left_ = std::max(absl::ZeroDuration(), wait_left_ - (now - since));
  connection().file().progress().Resume(now);
}

absl::Duration RequestContext::excused_time() const {
  return has_default_timeout_ ? executor().write_lock().progress().working_time()
                              : absl::ZeroDuration();
}

// A cancelled wait stays in the lock's queue until it times out, so it must not be extended.
compute::WriteLock::Excused RequestContext::WatchExcusedTime() {
  if (!has_default_timeout_) return nullptr;
  watched_from_ = std::make_shared<const absl::Duration>(excused_time());
  return [weak = std::weak_ptr(watched_from_), progress = &executor().write_lock().progress()] {
    const auto from = weak.lock();
    return from != nullptr ? progress->working_time() - *from : absl::ZeroDuration();
  };
}

absl::Duration RequestContext::TimeLimit() const {
  if (request_.manages_users) return absl::ZeroDuration();
  return request_.max_execution_time.value_or(
      session_.time_limit().value_or(options().max_execution_time));
}

bool RequestContext::CheckNotLate() {
  if (wait_left_ > absl::ZeroDuration()) return true;
  return Fail(
      {.code = absl::StatusCode::kDeadlineExceeded,
       .message = Text("this node had too much to do for ", absl::FormatDuration(request_.timeout),
                       ", nothing was done: retry, or give a longer timeout"),
       .is_retriable = true,
       .is_queue_timeout = true});
}

Task<absl::Status> RequestContext::AwaitDurable(Lsn lsn, run::WorkerPool* resume_on) {
  SqlEngine& engine = executor().engine();
  if (engine.vdl() >= lsn) co_return absl::OkStatus();
  Task<absl::Status> durable =
      Await<absl::Status>(std::bind_front(&SqlEngine::WhenDurable, &engine, lsn), resume_on);
  absl::Status status = co_await durable;
  co_return status;
}

Task<bool> RequestContext::BackOff() {
  const absl::Duration delay = backoff_.Next();
  if (wait_left_ <= delay) co_return false;
  const Instant start = run::Now();
  Callback<bool> passed(
      [&timers = pool(), delay](Callback<bool>::Done done) {
        timers.After(delay, [done = std::move(done)] { done(true); });
      },
      nullptr);  // timers run on the pool
  co_await passed;
  CountWait(start);
  co_return true;
}

bool RequestContext::RunAgain(Rerun why) {
  error_.reset();
  rerun_ = why;
  return false;
}

bool RequestContext::Fail(Error error) {
  rerun_.reset();
  error.statement_index = statement_index_;
  error_ = std::move(error);
  return false;
}

bool RequestContext::Check(const absl::Status& status, bool is_retriable) {
  return status.ok() || Fail(ErrorFromStatus(status, is_retriable));
}

bool RequestContext::FailWithSqlite(int code, Connection* failed) {
  Error error = ErrorFromSqlite(failed != nullptr ? *failed : connection(), code);
  // SQLite lets a staged commit stop only with an I/O error.
  if (code == SQLITE_IOERR_WRITE && error.code == absl::StatusCode::kCancelled) {
    code = error.sqlite_code = SQLITE_INTERRUPT;
  }
  return code == SQLITE_INTERRUPT ? FailInterrupted(std::move(error)) : Fail(std::move(error));
}

// The statement may need what a transaction had made that is rolled back.
bool RequestContext::FailToPrepare(int code) {
  return Check(session_.rules().CheckNotRolledBack()) && FailWithSqlite(code);
}

bool RequestContext::FailCancelled() {
  const absl::Status closed = executor().why_closed();
  const bool is_closed = !closed.ok() && session_.why_stopped().ok();
  return Check(is_closed ? closed : session_.why_cancelled(), /*is_retriable=*/is_closed);
}

bool RequestContext::FailInterrupted(Error error) {
  if (!session_.why_stopped().ok() || !executor().why_closed().ok()) return FailCancelled();
  if (error.code == absl::StatusCode::kCancelled && !session_.is_cancelled()) {
    error.code = absl::StatusCode::kDeadlineExceeded;
    error.message = Text("the statement was stopped after ", absl::FormatDuration(TimeLimit()),
                         ", its time limit: make it faster, or raise max_execution_time");
  }
  return Fail(std::move(error));
}

bool RequestContext::FailConflict(std::string_view why) {
  session_.Abort(Text("because ", why));
  return Fail({.code = absl::StatusCode::kAborted,
               .sqlite_code = SQLITE_BUSY_SNAPSHOT,
               .message = Text("the transaction is rolled back, retry it; ", why),
               .is_retriable = true});
}

void RequestContext::Settle(const Statement* statement) {
  // The transaction of an atomic request is not its client's, and ends with the request.
  if (statement != nullptr && request_.is_atomic) return;
  const Error* const error = error_.has_value() ? &*error_ : nullptr;
  // The client leaves a node that does not write or that stops, so nothing follows a BEGIN there.
  const bool is_left = error != nullptr && (error->code == absl::StatusCode::kFailedPrecondition ||
                                            !executor().why_closed().ok());
  if (is_left && statement != nullptr && statement->kind.begins()) statement = nullptr;
  session_.rules().Settle(connection().in_transaction(), statement, error);
}

}  // namespace sextant::sql

// The part of RequestRun that concerns stopped statements: the time limit, and the error of a
// statement that was cancelled, killed or too slow.
#include <string>
#include <utility>

#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/request_run.h"

namespace sextant::sql {

absl::Duration RequestRun::TimeLimit() const {
  if (request_.manages_users) return absl::ZeroDuration();
  return request_.max_execution_time.value_or(
      session_.time_limit().value_or(options_.max_execution_time));
}

// SQLite runs a stand-in, so that the PRAGMA is refused wherever another statement would be.
Task<bool> RequestRun::RunTimeLimitPragma(TimeLimitPragma pragma, bool is_only_described) {
  if (pragma.kind == TimeLimitPragma::kInvalid) {
    co_return Fail(ErrorFromStatus(
        absl::InvalidArgumentError(
            "max_execution_time must be a number of milliseconds from 0 (no limit) to 4294967295"),
        /*is_retriable=*/false));
  }
  const bool is_set = pragma.kind == TimeLimitPragma::kSet;
  const std::string sql =
      is_set ? std::string("PRAGMA max_execution_time")  // SQLite ignores what it does not know
             : Text("SELECT ", absl::ToInt64Milliseconds(TimeLimit()), " AS max_execution_time");
  PreparedStatement prepared;
  if (const int rc = connection().statements().Prepare(sql, &prepared); rc != SQLITE_OK) {
    co_return FailToPrepare(rc);
  }
  if (is_only_described) {
    results_.Describe(prepared);
    co_return true;
  }
  const bool has_run = co_await Execute(prepared, Shown::kYes);
  if (has_run && is_set) session_.time_limit() = absl::Milliseconds(pragma.milliseconds);
  co_return has_run;
}

bool RequestRun::FailCancelled() {
  const absl::Status closed = session_.executor().why_closed();
  if (!closed.ok() && session_.why_stopped().ok()) {
    return Fail(ErrorFromStatus(closed, /*is_retriable=*/true));
  }
  return Fail(ErrorFromStatus(session_.why_cancelled(), /*is_retriable=*/false));
}

// `error` is SQLITE_INTERRUPT, which does not say who stopped the statement.
bool RequestRun::FailInterrupted(Error error) {
  if (!session_.why_stopped().ok() || !session_.executor().why_closed().ok()) {
    return FailCancelled();
  }
  if (error.code == absl::StatusCode::kCancelled && !session_.is_cancelled()) {
    error.code = absl::StatusCode::kDeadlineExceeded;
    error.message = Text("the statement was stopped after ", absl::FormatDuration(TimeLimit()),
                         ", its time limit: make it faster, or raise max_execution_time");
  }
  return Fail(std::move(error));
}

}  // namespace sextant::sql

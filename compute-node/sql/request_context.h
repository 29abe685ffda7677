// RequestContext: what every part of a request shares: the request, its time, and its error.
//
// A function that takes a context and returns a bool says whether to go on. False means that
// either error() or rerun() is set, or that the client is gone.
//
// Thread-safety: none; a request runs on one thread at a time.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "common/base/backoff.h"
#include "common/run/clock.h"
#include "compute-node/sql/async.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/rerun.h"
#include "compute-node/sql/session.h"
#include "sql/request/types.h"

namespace sextant::sql {

class RequestContext {
 public:
  RequestContext(Session& session, Request request, bool is_one_shot);

  const Request& request() const { return request_; }
  bool is_one_shot() const { return is_one_shot_; }  // the session ends with the request
  bool is_in_past() const { return request_.as_of_lsn || request_.as_of_time; }
  Session& session() const { return session_; }
  Connection& connection() const { return session_.connection(); }
  SqlExecutor& executor() const { return session_.executor(); }
  const SqlOptions& options() const { return executor().options(); }
  run::WorkerPool& pool() const { return executor().pool(); }
  // Of the statement under way.
  size_t statement_index() const { return statement_index_; }
  void SetStatementIndex(size_t index) { statement_index_ = index; }

  // --- Running again
  // Returns false. It replaces an error, and a later error replaces it.
  bool RunAgain(Rerun why);
  std::optional<Rerun> rerun() const { return rerun_; }
  // The loop that owns the reason calls this before it repeats the work.
  void BeginRerun() { rerun_.reset(); }
  // Whether the open transaction, or else the next statement, can begin again without the client's
  // noticing.
  bool may_give_way() const { return may_give_way_; }
  void SetMayGiveWay(bool may) { may_give_way_ = may && !request_.keeps_write_lock; }

  // --- Time. Only waiting counts against the timeout, be it for a thread, a lock or a quorum.
  absl::Duration wait_left() const { return wait_left_; }
  void SetWaitLeft(absl::Duration left) { wait_left_ = left; }
  // A clock of the time that does not count in a wait for a lock. For a default timeout, it runs
  // while the holder of the write lock works. For an explicit one it stands still.
  absl::Duration excused_time() const;
  // The same since now, for any thread. It falls to zero when the request is over, or at the next
  // call.
  compute::WriteLock::Excused WatchExcusedTime();
  // Starts a default timeout again. An explicit one limits the sum of all waits.
  void RenewDefaultTimeout() {
    if (has_default_timeout_) wait_left_ = request_.timeout;
  }
  absl::Duration row_lock_wait_left() const {
    return std::min(request_.timeout, options().max_row_lock_wait) - row_lock_wait_;
  }
  void CountRowLockWait(absl::Duration time) { row_lock_wait_ += time; }
  absl::Duration TimeLimit() const;  // for the running of one statement; zero: none
  // Fails if no time is left for what would begin now.
  bool CheckNotLate();
  // Calls `start` with the time that is left, and returns what that calls back with, or an error as
  // soon as the session is cancelled. It goes on on `resume_on`; null: where the callback ran.
  template <typename T>
  Task<T> Await(std::function<void(absl::Duration, std::function<void(T)>)> start,
                run::WorkerPool* resume_on, bool is_interruptible = false);
  Task<absl::Status> AwaitDurable(Lsn lsn, run::WorkerPool* resume_on);
  // Pauses longer each time since ResetBackOff. False: no time is left, and no error is set.
  Task<bool> BackOff();
  void ResetBackOff() { backoff_.Reset(); }

  // --- Errors. Each function that begins with Fail returns false.
  std::optional<Error>& error() { return error_; }
  bool Fail(Error error);
  // Fails unless `status` is OK.
  bool Check(const absl::Status& status, bool is_retriable = false);
  bool FailWithSqlite(int code, Connection* failed = nullptr);  // null: the session's
  bool FailToPrepare(int code);
  bool FailCancelled();
  // `error` is SQLITE_INTERRUPT, which does not say who stopped the statement.
  bool FailInterrupted(Error error);
  // Rolls the transaction back, and tells the client to retry it.
  bool FailConflict(std::string_view why);

  // Gives TransactionRules::Settle the outcome of a statement of the client; null: of the request.
  void Settle(const Statement* statement);

 private:
  void CountWait(Instant since);

  Session& session_;
  Request request_;
  const bool has_default_timeout_;
  const bool is_one_shot_;
  size_t statement_index_ = 0;
  bool may_give_way_ = false;
  absl::Duration wait_left_, row_lock_wait_;
  Backoff backoff_{absl::Milliseconds(1), absl::Milliseconds(50)};
  std::optional<Error> error_;
  std::optional<Rerun> rerun_;
  std::shared_ptr<const absl::Duration> watched_from_;  // of the last WatchExcusedTime
};

template <typename T>
Task<T> RequestContext::Await(std::function<void(absl::Duration, std::function<void(T)>)> start,
                              run::WorkerPool* resume_on, bool is_interruptible) {
  const Instant since = run::Now();
  Callback<T> first(
      [this, is_interruptible, patience = wait_left_,
       start = std::move(start)](typename Callback<T>::Done done) {
        auto first_of = std::make_shared<FirstOf<T>>(std::move(done));
        session_.WhenCancelled(
            [first_of, session = session_.shared_from_this()] {
              first_of->Call(session->why_cancelled());
            },
            is_interruptible);
        start(patience, [first_of](T value) { first_of->Call(std::move(value)); });
      },
      resume_on, since + wait_left_);
  T value = co_await first;
  session_.WhenCancelled(nullptr);
  CountWait(since);
  co_return value;
}

}  // namespace sextant::sql

// The part of RequestRun that serves MySQL's named locks.
#include <algorithm>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/request_run.h"
#include "sql/schema/sql_reader.h"

namespace sextant::sql {
namespace {

// For every function but GET_LOCK().
std::optional<int64_t> LockResult(const LockCall& call, NamedLocks::Owner owner,
                                  NamedLocks* locks) {
  switch (call.function) {
    case LockCall::kRelease:
      return locks->Release(owner, call.name);
    case LockCall::kReleaseAll:
      return locks->ReleaseAll(owner);
    case LockCall::kIsFree:
      return locks->HolderOf(call.name).has_value() ? 0 : 1;
    default:
      return locks->HolderOf(call.name);
  }
}

}  // namespace

// SQLite selects the result, so that the reply waits until this node is known to be the writer.
Task<bool> RequestRun::RunLockCall(LockCall call) {
  if (options_.is_read_only) co_return Fail(NotTheWriter());
  if (session_.why_rolled_back().has_value()) co_return RefuseRolledBack();
  NamedLocks& locks = session_.executor().named_locks();
  std::optional<int64_t> result;
  if (call.function == LockCall::kGet) {
    const bool is_taken = co_await TakeNamedLock(call);
    result = is_taken ? 1 : 0;
  } else {
    result = LockResult(call, &session_, &locks);
  }
  session_.SetHasNamedLocks(locks.HoldsAny(&session_));
  if (error_.has_value()) co_return false;
  Statement select{.sql = "SELECT ?", .parameters = {result ? Value(*result) : Value()}};
  select.kind = Classify(select.sql);
  const bool ok = co_await RunStatement(select);
  co_return ok;
}

// False: the time is up, or error_ is set.
Task<bool> RequestRun::TakeNamedLock(const LockCall& call) {
  using Attempt = NamedLocks::Attempt;
  NamedLocks& locks = session_.executor().named_locks();
  const absl::Duration timeout =
      call.timeout_ms < 0 ? absl::InfiniteDuration() : absl::Milliseconds(call.timeout_ms);
  const Instant start = run::Now();
  backoff_.Reset();
  Attempt attempt = locks.TryTake(&session_, call.client_id, call.name);
  while (attempt == Attempt::kBusy && !session_.is_cancelled() && run::Now() - start < timeout) {
    wait_left_ = absl::InfiniteDuration();  // the call has its own timeout
    co_await BackOff();
    wait_left_ = timeout_;
    attempt = locks.TryTake(&session_, call.client_id, call.name);
  }
  locks.StopWaiting(&session_);
  if (attempt == Attempt::kTaken) co_return true;
  if (attempt == Attempt::kBusy) co_return session_.is_cancelled() && FailCancelled();
  const absl::Status why =
      attempt == Attempt::kDeadlock
          ? schema::NumberedError(
                3058,
                "Deadlock found when trying to get user-level lock: release your named "
                "locks, then retry")
          : absl::ResourceExhaustedError(Text("a session may hold ", NamedLocks::kMaxLocksOfOwner,
                                              " named locks: release some"));
  co_return Fail(ErrorFromStatus(why, /*is_retriable=*/false));
}

}  // namespace sextant::sql

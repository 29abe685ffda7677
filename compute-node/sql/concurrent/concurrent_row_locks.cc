// The part of ConcurrentTransaction that takes the row locks of its statements.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/text.h"
#include "compute-node/sql/concurrent/concurrent_transaction.h"
#include "compute-node/sql/request_context.h"
#include "compute-node/sql/sql_error.h"
#include "compute-node/sql/statement_io.h"
#include "compute-node/sql/write_access.h"
#include "sql/shard/step_statement.h"
#include "sql/text/redact.h"

namespace sextant::sql {
namespace {

using Verdict = LockTable::Verdict;

constexpr int kMysqlLockNoWait = 3572;

bool Has(const Statement& statement, LockingClause::OnConflict on_conflict) {
  return std::ranges::count(statement.kind.locking, on_conflict, &LockingClause::on_conflict) > 0;
}

}  // namespace

Task<bool> ConcurrentTransaction::LockRows(RequestContext& context, Attempt& attempt, int rc) {
  SEXTANT_CHECK(attempt.takes_locks);
  if (attempt.is_stopped_at_spill) {
    const bool stands = co_await RestartUnderWriteLock(context);
    co_return stands;
  }
  const Statement& statement = *attempt.source;
  const bool is_vetoed = IsAutocommitWrite(attempt) && !wanted_.empty();
  const bool has_ended =
      !connection().in_transaction() && (attempt.is_write || !attempt.is_outside);
  const bool has_all_locks = attempt.after == Rerun::kDroppedRows;
  if (!is_vetoed && (has_ended || has_all_locks || !IsRepeatable(rc))) co_return true;
  std::vector<LockRequest> requests =
      is_vetoed ? std::exchange(wanted_, {})
                : connection().row_watch().TakeRequests(session_.holds_write_lock());
  // In place of a lock on the gap, equal statements that find no row wait for each other.
  const bool is_empty_query = requests.empty() && !attempt.is_write && rc == SQLITE_OK;
  if (is_empty_query && is_concurrent() &&
      statement.kind.locking[0].on_conflict == LockingClause::kWait &&
      IsolationOf(statement) != Isolation::kReadCommitted) {
    requests.push_back({Fingerprint(statement), statement.kind.locking[0].is_shared});
  }
  Task<bool> locking = session_.holds_write_lock()
                           ? LockUnderWriteLock(context, attempt, requests)
                           : LockBeforeReply(context, attempt, requests, rc);
  const bool stands = co_await locking;
  if (context.rerun() != Rerun::kNewerRows) open_.awaited.reset();
  co_return stands;
}

// If a row was held or has changed since the snapshot, the statement waits, catches up and runs
// again.
Task<bool> ConcurrentTransaction::LockBeforeReply(RequestContext& context, Attempt& attempt,
                                                  std::span<const LockRequest> requests, int rc) {
  SEXTANT_CHECK(!session_.holds_write_lock());
  const Statement& statement = *attempt.source;
  const Lsn snapshot = connection().volume_file()->read_point();
  // This attempt may not need the row that the last one waited for, as when another worker has
  // taken the first job of a queue.
  if (const auto awaited = std::exchange(open_.awaited, std::nullopt);
      awaited.has_value() && std::ranges::count(requests, *awaited, &LockRequest::key) == 0) {
    locks().Join()->locks.Release(locks().owner(), *awaited);
  }
  bool has_waited = false;
  while (locks().TakeFree(&requests) <= snapshot) {
    if (requests.empty()) {
      const bool looks_again = co_await MustLookAgain(context, attempt, rc, has_waited);
      if (!looks_again && !attempt.has_dropped_rows) co_return true;
      if ((attempt.is_write || looks_again) && !CatchUpFor(context, statement)) co_return false;
      co_return context.RunAgain(looks_again ? Rerun::kNewerRows : Rerun::kDroppedRows);
    }
    const bool would_wait = Has(statement, LockingClause::kNoWait);
    const bool is_new = !locks().Join()->locks.Holds(locks().owner(), requests[0].key);
    Verdict verdict = Verdict::kWaiting;
    if (!would_wait) verdict = co_await Await(context, requests[0], statement.sql);
    if (verdict == Verdict::kGranted) {
      has_waited = true;
      open_.awaited =
          is_new && !requests[0].is_shared ? std::optional(requests[0].key) : std::nullopt;
      continue;
    }
    if (verdict == Verdict::kWaiting && attempt.is_write && !TryCatchUp(context)) co_return false;
    co_return FailToLock(context, verdict, would_wait);
  }
  co_return (attempt.is_outside || CatchUp(context)) && context.RunAgain(Rerun::kNewerRows);
}

// The statement has its locks, and those rows are the newest. What it has read without a lock may
// have changed while it waited. An error, or the lack of a row, may be due to the snapshot's age.
Task<bool> ConcurrentTransaction::MustLookAgain(const RequestContext& context,
                                                const Attempt& attempt, int rc, bool has_waited) {
  const LockPlan& plan = attempt.recorded.locks;
  if (!IsBehind() || !MayCatchUpFor(*attempt.source)) co_return false;
  if (plan.is_exact && !attempt.is_by_key) co_return has_waited;
  const bool has_found = attempt.is_write ? attempt.has_changed : !plan.chosen.empty();
  const bool has_just_caught_up = attempt.after.has_value() && !has_waited;
  if ((rc == SQLITE_OK && has_found) || has_just_caught_up) co_return false;
  if (!plan.is_exact) co_return attempt.source->kind.locking.empty();
  if (rc != SQLITE_OK || !plan.names_all_rows) co_return true;
  const bool is_absent = co_await IsStillAbsent(context, attempt);
  co_return !is_absent;
}

// No commit can come between, so the statement's result stands once it has its locks. The holders
// of those locks may need the write lock to end. The statement therefore waits with the write lock
// only if its transaction can neither yield nor give way.
Task<bool> ConcurrentTransaction::LockUnderWriteLock(RequestContext& context, Attempt& attempt,
                                                     std::span<const LockRequest> requests) {
  SEXTANT_CHECK(session_.holds_write_lock());
  const std::span<const LockRequest> all = requests;
  const bool would_wait = Has(*attempt.source, LockingClause::kNoWait);
  const bool is_undone = IsAutocommitWrite(attempt);  // The commit hook has rolled it back.
  for (locks().TakeFree(&requests); !requests.empty(); locks().TakeFree(&requests)) {
    if (is_of_router() && !would_wait) {  // A wait here could close a cycle through other shards.
      if (locks().Join()->locks.WouldDeadlock(locks().owner(), requests[0]))
        co_return FailDeadlock(context);
      if (attempt.is_write && !CatchUp(context)) co_return false;
      open_.blocked.assign(all.begin(), all.end());
      co_return context.Fail(
          {.code = absl::StatusCode::kAborted,
           .sqlite_code = shard::kMustYieldCode,
           .message = "another transaction has locked a row: retry the transaction"});
    }
    if (context.may_give_way() && !would_wait) {
      session_.RollBack();
      wanted_.assign(all.begin(), all.end());
      co_return context.RunAgain(Rerun::kGaveWay);
    }
    Verdict verdict = Verdict::kWaiting;
    if (!would_wait) verdict = co_await Await(context, requests[0], attempt.source->sql);
    if (verdict == Verdict::kGranted) continue;
    FailToLock(context, verdict, would_wait);
    // Without a replay, the write cannot be undone alone.
    if (attempt.is_write && connection().in_transaction()) {
      session_.RollBack();
      context.error()->message += "; the transaction is rolled back";
    }
    co_return false;
  }
  if (is_undone) co_return context.RunAgain(Rerun::kNewerRows);
  if (!attempt.has_dropped_rows) co_return true;
  co_return (!attempt.is_write || CatchUp(context)) && context.RunAgain(Rerun::kDroppedRows);
}

std::vector<LockRequest> ConcurrentTransaction::TakeWanted() {
  return std::exchange(open_.state == State::kRouterYielded ? open_.blocked : wanted_, {});
}

// A transaction that has given way has nothing to lose in a deadlock, so it gives way again.
Task<bool> ConcurrentTransaction::AwaitWanted(RequestContext& context,
                                              std::vector<LockRequest> wanted, Ticket ticket) {
  const bool has_yielded = open_.state == State::kRouterYielded;
  const std::vector<Statement>& statements = context.request().statements;
  std::span<const LockRequest> requests = wanted;
  for (locks().TakeFree(&requests); !requests.empty(); locks().TakeFree(&requests)) {
    const Verdict verdict =
        co_await Await(context, requests[0], statements.at(context.statement_index()).sql, ticket);
    if (verdict == Verdict::kGranted) continue;
    if (verdict == Verdict::kWaiting || has_yielded ||
        !locks().Join()->locks.HoldsAny(locks().owner())) {
      co_return FailToLock(context, verdict, /*would_wait=*/false);
    }
    locks().EndTransaction(std::nullopt);  // The loop then waits again, holding no lock.
  }
  co_return true;
}

// A serializable replay may change other rows than the first run. Any replay may give new rows
// other rowids.
Task<bool> ConcurrentTransaction::LockReplayedRows(RequestContext& context) {
  for (;;) {
    const bool has_lock = co_await PrepareToWrite(context);
    if (!has_lock || (NeedsLastCatchUp() && !CatchUp(context))) co_return false;
    const std::vector<LockRequest> wanted =
        connection().row_watch().TakeRequests(/*with_ids_of_triggers=*/true);
    std::span<const LockRequest> requests = wanted;
    locks().TakeFree(&requests);
    if (requests.empty()) co_return true;
    if (!is_concurrent())
      co_return context.FailConflict("another transaction has locked a row of it");
    session_.HandOverWriteLock().Release();
    const Verdict verdict = co_await Await(context, requests[0], "COMMIT");
    connection().row_watch().PutBack(requests);
    if (verdict != Verdict::kGranted) co_return FailToLock(context, verdict, /*would_wait=*/false);
  }
}

// The waits of a request for row locks have a timeout of their own, so a commit keeps its time.
Task<LockTable::Verdict> ConcurrentTransaction::Await(RequestContext& context, LockRequest request,
                                                      std::string_view sql, Ticket ticket) {
  const LockTable::Waiter waiter = session_.holds_write_lock() ? LockTable::Waiter::kHoldsWriteLock
                                   : open_.state == State::kRouterYielded
                                       ? LockTable::Waiter::kSpansShards
                                       : LockTable::Waiter::kPlain;
  const Instant asked = run::Now();
  const Verdict verdict =
      co_await locks().Await(context, request, waiter, context.row_lock_wait_left(), ticket);
  const Instant now = run::Now();
  context.CountRowLockWait(now - asked);
  session_.executor().contention().NoteLockWait(RedactSql(sql), now - asked, now);
  co_return verdict;
}

bool ConcurrentTransaction::FailToLock(RequestContext& context, Verdict verdict, bool would_wait) {
  SEXTANT_CHECK(verdict != Verdict::kGranted);
  if (verdict != Verdict::kWaiting) return FailDeadlock(context);
  if (session_.is_cancelled()) return context.FailCancelled();
  if (would_wait) {
    return context.Fail(
        {.code = absl::StatusCode::kDeadlineExceeded,
         .message = "another transaction has locked a row, and the statement says NOWAIT",
         .mysql_number = kMysqlLockNoWait});
  }
  return context.Fail(
      {.code = absl::StatusCode::kDeadlineExceeded,
       .message = Text("timed out waiting for a row lock after ",
                       absl::FormatDuration(context.request().timeout),
                       ", the statement changed nothing: retry it, or give a longer timeout"),
       .is_retriable = true});
}

}  // namespace sextant::sql

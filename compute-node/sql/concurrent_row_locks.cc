// The part of ConcurrentTransaction that takes row locks. They only make conflicts rare
// (row_lock_table.h). Nobody waits for one while holding the write lock.
#include <algorithm>
#include <string>
#include <vector>

#include "compute-node/sql/concurrent_transaction.h"
#include "compute-node/sql/request_context.h"
#include "compute-node/sql/statement_io.h"
#include "compute-node/transactions/row_query.h"
#include "sql/text/redact.h"

namespace sextant::sql {
namespace {

// After a catch-up a statement may find other rows, as where workers take the first job of a queue.
constexpr int kMaxLockRounds = 50;

}  // namespace

Task<bool> ConcurrentTransaction::LockRowsOf(RequestContext& context, const Statement& statement) {
  std::optional<LockMode> mode;
  std::string shape;
  if (statement.is_for_update) {
    mode = LockMode::kExclusive;
  } else if (coordinator().locks_statements() && !open_.is_outdated) {
    shape = RedactSql(statement.sql);
    mode = coordinator().access()->policy.ModeOf(shape, run::Now());
  }
  for (int round = 0; mode.has_value() && round < kMaxLockRounds; ++round) {
    std::vector<RowKey> keys;
    if (!FindRows(context, statement, &keys)) co_return false;
    // Without rows to lock, equal statements wait for each other.
    const bool is_by_text = keys.empty();
    if (is_by_text) keys = {Fingerprint(statement)};
    const bool is_claim = is_by_text || statement.is_for_update;
    if (is_claim) open_.claimed.insert(open_.claimed.end(), keys.begin(), keys.end());
    if (!is_claim && keys.size() == 1 && mode == LockMode::kShared)
      open_.lone_reads[keys[0]] = shape;
    const bool may_go_on =
        co_await LockRows(context, keys, is_claim ? LockMode::kExclusive : *mode, statement.sql);
    if (!may_go_on) co_return false;
    if (sqlite3_txn_state(connection().db(), "main") ==
        SQLITE_TXN_NONE) {  // it has no snapshot yet
      session_.ReadNewestState();
      break;
    }
    session_.NoteSnapshot();
    {
      const auto machines = coordinator().access();
      const Lsn snapshot = connection().volume_file()->read_point();
      const auto is_newer = [&](RowKey key) { return machines->locks.LastCommit(key) > snapshot; };
      if (std::ranges::none_of(keys, is_newer)) break;
      machines->policy.NoteUseful(shape, run::Now());
    }
    // A transaction that may only read must not fail because others write.
    const bool will_write = open_.has_written || statement.is_for_update;
    if (!(will_write ? CatchUp(context) : TryCatchUp(context))) co_return false;
    if (open_.is_outdated || !open_.record.is_complete()) break;
  }
  co_return true;
}

// Leaves `keys` empty if the rows cannot be named, or are too many.
bool ConcurrentTransaction::FindRows(RequestContext& context, const Statement& statement,
                                     std::vector<RowKey>* keys) {
  const std::optional<RowQuery> query = RowQueryOf(statement.sql);
  if (!query.has_value()) return true;
  PreparedStatement prepared;
  int rc = connection().statements().Prepare(query->sql, &prepared);
  if (rc == SQLITE_OK && BindParameters(statement, prepared).ok()) {
    sqlite3_stmt* const stmt = prepared.get();
    const RowKey table = TableKey(query->table);
    session_.SetRunning(stmt, context.TimeLimit());
    while (keys->size() <= RowLockTable::kMaxRows && connection().Step(stmt) == SQLITE_ROW) {
      const int last = sqlite3_column_count(stmt) - 1;
      if (sqlite3_column_type(stmt, last) != SQLITE_INTEGER) break;
      keys->push_back(table + static_cast<RowKey>(sqlite3_column_int64(stmt, last)));
    }
    session_.SetRunning(nullptr);
    rc = sqlite3_reset(stmt);
  }
  if (keys->size() > RowLockTable::kMaxRows) keys->clear();
  std::ranges::sort(*keys);           // one order for all avoids most deadlocks
  if (IsRepeatable(rc)) return true;  // the statement itself reports its errors
  return rc == SQLITE_AUTH || context.FailStatement(rc, /*was_in_transaction=*/true);
}

Task<bool> ConcurrentTransaction::LockRows(RequestContext& context, std::span<const RowKey> keys,
                                           LockMode mode, std::string_view sql) {
  const TransactionId id = Join();
  while (!keys.empty()) {
    bool must_wait = false;
    {
      const auto machines = coordinator().access();
      const Instant now = run::Now();
      for (; !keys.empty() && !must_wait; keys = keys.subspan(1)) {
        must_wait =
            machines->locks.Acquire(id, keys[0], mode, now) == RowLockTable::Verdict::kWaiting;
      }
    }
    if (!must_wait) break;
    const bool may_go_on = co_await AwaitRowLock(context, sql);
    if (!may_go_on) co_return false;
  }
  co_return true;
}

// Half of the request's time is left for the write lock and the commit.
Task<bool> ConcurrentTransaction::AwaitRowLock(RequestContext& context, std::string_view sql) {
  const TransactionId id = open_.id;
  const Instant asked = run::Now();
  const Instant limit = asked + std::min(context.options().max_row_lock_wait,
                                         context.wait_left() - context.request().timeout / 2);
  for (Instant start = asked; start < limit && !session_.is_cancelled(); start = run::Now()) {
    const absl::Duration patience = std::min(RowLockTable::kPatience, limit - start);
    run::WorkerPool& timers = context.pool();
    Task<absl::Status> woken = context.Await<absl::Status>(
        [this, &timers, id, patience](absl::Duration,
                                      const std::function<void(absl::Status)>& done) {
          timers.After(patience, [done] { done(absl::DeadlineExceededError("")); });
          coordinator().WhenGranted(id, [done] { done(absl::OkStatus()); });
        },
        &timers, /*is_interruptible=*/true);
    const absl::Status status = co_await woken;
    if (!absl::IsDeadlineExceeded(status)) break;
    coordinator().access()->locks.Preempt(id, run::Now());
  }
  const Instant now = run::Now();
  const std::string shape = RedactSql(sql);
  {
    const auto machines = coordinator().access();
    machines->locks.CancelWait(id, now);
    machines->policy.NoteUseful(shape, now);
  }
  session_.executor().contention().NoteLockWait(shape, now - asked, now);
  co_return !session_.is_cancelled() || context.FailCancelled();
}

Task<bool> ConcurrentTransaction::LockChangedRows(RequestContext& context) {
  std::vector<RowKey> keys = connection().changed_rows().keys();
  std::ranges::sort(keys);
  for (const auto& [key, shape] : open_.lone_reads) {
    if (!std::ranges::binary_search(keys, key)) continue;
    coordinator().access()->policy.NoteReadThenChanged(shape);
  }
  const bool may_go_on = co_await LockRows(context, keys, LockMode::kExclusive, "COMMIT");
  co_return may_go_on;
}

// A statement that commits by itself knows its rows only when it has run.
void ConcurrentTransaction::YieldToRowLocks(Attempt& attempt) {
  const TransactionId id = open_.id;
  if (id == TransactionId(0) || !attempt.prepared.kind().changes_rows()) return;
  attempt.writes_before = connection().writes();
  ChangedRows& changed = connection().changed_rows();
  changed.AddCommitVeto([this, &changed, id] {
    const auto machines = coordinator().access();
    return std::ranges::any_of(changed.keys(),
                               [&](RowKey key) { return machines->locks.IsHeldByOthers(id, key); });
  });
}

// The veto has rolled the statement back.
Task<Attempt::Next> ConcurrentTransaction::RunAgainWithRowLocks(RequestContext& context,
                                                                Attempt& attempt) {
  std::vector<RowKey> keys = connection().changed_rows().keys();
  std::ranges::sort(keys);
  connection().SetWrites(attempt.writes_before);
  session_.ReleaseWriteLockIfDone();
  const bool may_go_on =
      co_await LockRows(context, keys, LockMode::kExclusive, sqlite3_sql(attempt.prepared.get()));
  co_return may_go_on ? Attempt::Next::kRunAgain : Attempt::Next::kFail;
}

}  // namespace sextant::sql

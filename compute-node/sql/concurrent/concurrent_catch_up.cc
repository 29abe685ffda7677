// The part of ConcurrentTransaction that moves it to the newest state.
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"
#include "compute-node/sql/concurrent/concurrent_transaction.h"
#include "compute-node/sql/guards/table_references.h"
#include "compute-node/sql/own_query.h"
#include "compute-node/sql/request_context.h"
#include "compute-node/sql/statement_io.h"
#include "sql/text/redact.h"

namespace sextant::sql {
namespace {

// A long transaction catches up by choice only after this multiple of a replay's duration. It thus
// spends at most a fifth of its time on replays, and its cost stays linear in its length.
constexpr int kReplayTimesBetweenCatchUps = 4;

// The list of conflicts shows this text in place of a statement if there was no replay.
constexpr char kNotReplayed[] = "(a transaction that could not be replayed)";

std::string WhyConflict(const ReplayResult& result) {
  if (result.changed == nullptr) {
    return "another transaction committed first, and this one could not be replayed: it had read "
           "too much, or a write of it was stopped midway";
  }
  if (result.changed->statement.sql == shard::kExpectVersion)
    return "the schema or the shards have changed";
  return Text(
      result.is_too_slow
          ? "another transaction committed first, and this query is too slow to be checked "
            "under the write lock (run it outside the transaction, or use BEGIN EXCLUSIVE): "
          : "another transaction changed the result of: ",
      RedactSql(result.changed->statement.sql));
}

// Runs the statement in a transaction that takes no locks and is rolled back.
bool FindsNoRow(Connection& connection, const Attempt& attempt) {
  const Statement& statement = *attempt.source;
  const std::string& rewritten = attempt.recorded.rewritten;
  PreparedStatement prepared;
  const int rc = connection.statements().Prepare(rewritten.empty() ? statement.sql : rewritten,
                                                 &prepared, statement.kind);
  if (rc != SQLITE_OK || !BindParameters(statement, prepared).ok() ||
      RunOwnQuery(connection, "BEGIN") != SQLITE_OK) {
    return false;
  }
  connection.volume_file()->SetWritesPrivately(true);
  RowWatch& watch = connection.row_watch();
  LockPlan plan{.clauses = attempt.recorded.locks.clauses};
  watch.Begin(statement, &plan, [](std::span<const LockRequest>) { return true; });
  int stepped = SQLITE_ROW;
  while (stepped == SQLITE_ROW) stepped = connection.Step(prepared.get());
  prepared.Drop();
  watch.End();
  const bool wants_locks = !watch.TakeRequests(/*with_ids_of_triggers=*/true).empty();
  watch.Clear();
  sqlite3_exec(connection.db(), "ROLLBACK", nullptr, nullptr, nullptr);
  connection.volume_file()->SetWritesPrivately(false);
  return stepped == SQLITE_DONE && !wants_locks;
}

}  // namespace

bool ConcurrentTransaction::IsBehind() const {
  return sqlite3_txn_state(connection().db(), "main") != SQLITE_TXN_NONE &&
         connection().volume_file()->read_point() != session_.executor().engine().head();
}

bool ConcurrentTransaction::MayHaveMissedDefinition() const {
  return session_.executor().coordinator().MayBeDefinedAfter(
      connection().volume_file()->read_point());
}

// Locks show whether the rows that a statement finds are the newest, but not which rows it misses.
// A statement by key misses no row, or else finds none and looks again.
bool ConcurrentTransaction::WantsNewest(const Statement& statement) const {
  const StatementKind& kind = statement.kind;
  if (IsUncheckedRead(statement)) {
    const bool takes_new_snapshot =
        IsolationOf(statement) == Isolation::kReadCommitted || !open_.read_snapshot.has_value();
    return takes_new_snapshot && !TableReferences(statement.sql).empty();
  }
  if (IsolationOf(statement) == Isolation::kSerializable) return !kind.locking.empty();
  if (!kind.changes_rows() && kind.locking.empty()) return false;
  bool is_by_key = false;
  return MayHaveMissedDefinition() ||
         connection().row_watch().IsByKey(statement, &is_by_key) != SQLITE_OK || !is_by_key;
}

// The transaction's own rows are locked, so only a committed row can have appeared. Another
// connection looks for that, which unlike a replay does not get slower as the transaction grows.
Task<bool> ConcurrentTransaction::IsStillAbsent(const RequestContext& context,
                                                const Attempt& attempt) {
  SqlExecutor::Connected connected = co_await session_.Connect();
  if (!connected.ok()) co_return false;
  Connection& other = **connected;
  other.SetCancelled([this] { return session_.ShouldStop(); });
  other.SetWrites(connection().writes());
  other.file().SetPosition(session_.executor().engine().head());
  other.file().SetPatience(context.wait_left());
  const bool is_absent = FindsNoRow(other, attempt);
  other.SetCancelled(nullptr);
  session_.executor().GiveBack(*std::move(connected));
  co_return is_absent && !MayHaveMissedDefinition();
}

// No later check could repair a stale plain query, or a stale statement at READ COMMITTED. Any
// other statement may skip its catch-up, because the commit checks what it has missed.
bool ConcurrentTransaction::MayCatchUpFor(const Statement& statement) const {
  if (IsolationOf(statement) == Isolation::kReadCommitted || IsUncheckedRead(statement))
    return true;
  const TransactionRecord& record = open_.record;
  if (!record.is_complete() || record.is_outdated()) return false;
  return record.is_short() ||
         run::Now() - open_.caught_up_at >= kReplayTimesBetweenCatchUps * record.run_time();
}

// Only a serializable transaction may go on at its snapshot.
bool ConcurrentTransaction::CatchUpFor(RequestContext& context, const Statement& statement) {
  return IsolationOf(statement) == Isolation::kSerializable ? TryCatchUp(context)
                                                            : CatchUp(context);
}

ReplayResult ConcurrentTransaction::ReplayRecord(const RequestContext& context,
                                                 bool checks_ranges) {
  session_.executor().contention().Count(&ContentionWatch::Totals::replays);
  VolumeFile& file = *connection().volume_file();
  file.SetPatience(context.wait_left());
  if (open_.read_snapshot.has_value()) open_.read_snapshot->ForgetOwnRows();
  const Lsn snapshot = file.read_point();
  const TransactionCoordinator& coordinator = session_.executor().coordinator();
  const ReplayResult result = Replay(
      connection(), open_.record,
      {.has_write_lock = session_.holds_write_lock(),
       .checks_ranges = checks_ranges || session_.holds_write_lock(),
       .has_passed_definition = [&] { return coordinator.MayBeDefinedAfter(snapshot); },
       .running = [&](sqlite3_stmt* stmt) { session_.SetRunning(stmt, context.TimeLimit()); }});
  if (result.is_same()) session_.MoveSnapshot(file.read_point());
  open_.caught_up_at = run::Now();
  return result;
}

bool ConcurrentTransaction::CatchUp(RequestContext& context, bool checks_ranges) {
  if (!open_.record.is_complete()) return FailReplay(context, {});
  session_.ReadNewestState();
  const ReplayResult result = ReplayRecord(context, checks_ranges);
  return result.is_same() || FailReplay(context, result);
}

bool ConcurrentTransaction::TryCatchUp(RequestContext& context) {
  VolumeFile& file = *connection().volume_file();
  const std::unique_ptr<compute::ReadView> kept = file.KeepSnapshot();
  if (!open_.record.is_complete()) return FailReplay(context, {});
  // The old snapshot cannot be kept. Without a catch-up, the transaction's next read fails.
  if (kept == nullptr) return !open_.record.has_written() || CatchUp(context);
  const Lsn position = file.position();
  if (!open_.record.is_outdated()) {
    session_.ReadNewestState();
    const ReplayResult result = ReplayRecord(context);
    if (result.changed == nullptr) return result.is_same() || FailReplay(context, result);
    if (!is_concurrent()) NoteConflict(result.changed);
    open_.record.NoteOutdated();
  }
  file.SetPosition(position);
  file.ReadAt(kept->read_point());
  const ReplayResult result = ReplayRecord(context);
  file.ReadNewest();
  return result.is_same() || FailReplay(context, result);
}

bool ConcurrentTransaction::HasOldReadSnapshot() const {
  return open_.read_snapshot.has_value() &&
         open_.read_snapshot->read_point() != session_.executor().engine().head();
}

bool ConcurrentTransaction::TryRenewReadSnapshot(RequestContext& context) {
  SEXTANT_CHECK(session_.holds_write_lock()) << "a commit could outdate the renewed snapshot";
  if (!HasOldReadSnapshot() || !open_.record.is_complete() || open_.record.lacks_dormant())
    return true;
  open_.record.SetChecksDormant(true);
  session_.ReadNewestState();
  const bool is_same = ReplayRecord(context).is_same();
  open_.record.SetChecksDormant(false);
  if (is_same) open_.read_snapshot.reset();
  return is_same || CatchUp(context);
}

void ConcurrentTransaction::NoteConflict(const RecordedStatement* changed) {
  session_.executor().contention().NoteConflict(
      changed != nullptr ? RedactSql(changed->statement.sql) : kNotReplayed, run::Now());
}

bool ConcurrentTransaction::FailReplay(RequestContext& context, const ReplayResult& result) {
  if (result.sqlite_code == SQLITE_OK) {
    NoteConflict(result.changed);
    return context.FailConflict(WhyConflict(result));
  }
  context.FailWithSqlite(result.sqlite_code);
  std::string& message = context.error()->message;
  session_.Abort(Text("because its replay failed (", message, ")"));
  message += "; the transaction is rolled back";
  return false;
}

}  // namespace sextant::sql

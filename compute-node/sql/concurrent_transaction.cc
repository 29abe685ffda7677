// See concurrent_transaction.h.
#include "compute-node/sql/concurrent_transaction.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"
#include "compute-node/sql/own_query.h"
#include "compute-node/sql/request_context.h"
#include "compute-node/sql/statement_io.h"
#include "compute-node/sql/write_access.h"
#include "sql/request/outline.h"
#include "sql/shard/step_statement.h"

namespace sextant::sql {
namespace {

// Whether a ROLLBACK undoes all that the statement does, and a replay repeats it cheaply.
bool IsReplayable(const Statement& statement) {
  const StatementKind& kind = statement.kind;
  return !kind.may_change || kind.changes_rows() || kind.verb == Verb::kRelease ||
         IsTemporaryDefinition(statement.sql);
}

bool CanReplay(const RequestContext& context) {
  const Request& request = context.request();
  return context.connection().volume_file() != nullptr && !context.options().is_read_only &&
         !context.is_in_past() && !request.is_atomic && !request.manages_users &&
         !context.is_one_shot() && auth::CheckMay(request.role, auth::Permission::kWriteRows).ok();
}

// A request that brings its COMMIT along holds the write lock over no round trip.
bool BringsCommit(const RequestContext& context) {
  const auto commits = [](const Statement& statement) {
    return statement.is_script ? KindOfWhole(statement).after == StatementKind::kNone
                               : statement.kind.verb == Verb::kCommit;
  };
  const Request& request = context.request();
  return request.is_atomic ||
         std::ranges::any_of(std::span(request.statements).subspan(context.statement_index()),
                             commits);
}

}  // namespace

Connection& ConcurrentTransaction::connection() const { return session_.connection(); }

SessionLocks& ConcurrentTransaction::locks() const { return session_.locks(); }

bool ConcurrentTransaction::IsWanted(const RequestContext& context, Begin begin) {
  if (begin.is_exclusive || !CanReplay(context)) return false;
  return begin.is_concurrent ||
         (context.connection().settings().concurrent_transactions && !BringsCommit(context));
}

void ConcurrentTransaction::BeginRecord(const RequestContext& context, std::string opener) {
  if (!CanReplay(context)) return;
  open_.mode = Mode::kDeferred;
  open_.is_routed = context.request().shard.has_value();
  open_.record = TransactionRecord(std::move(opener), connection().writes());
}

void ConcurrentTransaction::BecomeConcurrent() {
  SEXTANT_CHECK(open_.mode == Mode::kDeferred && !open_.is_counted);
  open_.mode = Mode::kConcurrent;
  open_.locking = Locking::kRows;
  open_.is_counted = true;
  open_.caught_up_at = run::Now();
  commit_before_ = connection().file().last_commit();
  locks().Join();
  connection().volume_file()->SetWritesPrivately(true);
  session_.executor().coordinator().CountConcurrent(1);
  session_.executor().contention().Count(&ContentionWatch::Totals::concurrent);
}

void ConcurrentTransaction::End() {
  if (open_.locking == Locking::kUndecided && !locks().has_joined() && !is_recorded() &&
      !open_.may_yield)
    return;
  const Lsn commit = connection().file().last_commit();
  const bool has_committed = open_.locking != Locking::kUndecided && commit != commit_before_;
  locks().EndTransaction(has_committed ? std::optional(commit) : std::nullopt);
  if (open_.is_counted) session_.executor().coordinator().CountConcurrent(-1);
  connection().row_watch().Clear();
  connection().volume_file()->SetWritesPrivately(false);
  open_ = Open();
  wanted_.clear();
}

// From here on the transaction is recorded under the write lock, so that it can yield.
bool ConcurrentTransaction::KeepWriteLock(RequestContext& context) {
  const bool has_yielded = std::exchange(open_.has_yielded, false);
  if (has_yielded) locks().Join()->locks.SetAway(locks().owner(), false);
  const bool has_old_reads = HasOldReadSnapshot();
  open_.read_snapshot.reset();
  if (open_.record.lacks_dormant()) open_.record.Abandon();
  open_.record.SetChecksDormant(true);
  if ((has_yielded || has_old_reads || IsBehind()) && !CatchUp(context)) return false;
  open_.keeps_write_lock = open_.may_yield = true;
  if (is_concurrent()) open_.mode = Mode::kDeferred;
  PublishInserts();
  return true;
}

bool ConcurrentTransaction::YieldWriteLock(RequestContext& context) {
  if (!session_.holds_write_lock()) return true;
  if (!is_recorded() || !open_.record.is_complete())
    return context.Fail({.code = shard::kStepRefused});
  int rc = RunOwnQuery(connection(), "ROLLBACK");
  if (rc == SQLITE_OK) rc = RunOwnQuery(connection(), "BEGIN");
  if (rc != SQLITE_OK) return context.FailStatement(rc, /*was_in_transaction=*/true);
  open_.keeps_write_lock = false;
  open_.has_yielded = true;
  locks().Join()->locks.SetAway(locks().owner(), true);
  return true;
}

// The read snapshot has neither the session's temporary tables nor what a virtual table has
// written. It has no other shards either, so a transaction that spans shards is serializable.
Isolation ConcurrentTransaction::IsolationOf(const Statement& statement) const {
  const bool may_choose = statement.mysql.has_value() && connection().settings().mysql_isolation &&
                          !connection().has_other_schemas() &&
                          !connection().facts().has_virtual_tables;
  const Isolation chosen = may_choose ? statement.mysql->isolation : Isolation::kSerializable;
  return open_.may_yield && chosen == Isolation::kRepeatableRead ? Isolation::kSerializable
                                                                 : chosen;
}

bool ConcurrentTransaction::IsUncheckedRead(const Statement& statement) const {
  return statement.kind.verb == Verb::kSelect && statement.kind.locking.empty() &&
         IsolationOf(statement) != Isolation::kSerializable;
}

// Of an unchecked read: whether it must be checked after all, if the transaction goes on to another
// shard.
bool ConcurrentTransaction::IsDormantRead(const Statement& statement) const {
  return open_.is_routed && IsolationOf(statement) == Isolation::kRepeatableRead;
}

RepeatableRead* ConcurrentTransaction::FindReadSnapshot(const Statement& statement) {
  if (!open_.read_snapshot.has_value() || statement.is_only_described ||
      !IsUncheckedRead(statement) || IsolationOf(statement) != Isolation::kRepeatableRead) {
    return nullptr;
  }
  open_.record.NoteUncheckedRead();
  const bool has_moved =
      open_.read_snapshot->read_point() != connection().volume_file()->read_point();
  return has_moved ? &*open_.read_snapshot : nullptr;
}

// Where a session cannot write, it ignores locking clauses.
bool ConcurrentTransaction::TakesLocks(const RequestContext& context,
                                       const Statement& statement) const {
  if (connection().volume_file() == nullptr || context.request().manages_users) return false;
  return statement.kind.changes_rows() ||
         (!statement.kind.locking.empty() && statement.kind.verb == Verb::kSelect &&
          !context.options().is_read_only && !context.is_in_past() && !session_.is_in_past() &&
          !session_.is_read_only() &&
          auth::CheckMay(context.request().role, auth::Permission::kWriteRows).ok());
}

Task<bool> ConcurrentTransaction::PrepareStatement(RequestContext& context,
                                                   const Statement& statement) {
  const Verb verb = statement.kind.verb;
  if (verb == Verb::kRollback || verb == Verb::kEmpty) co_return true;
  if (!is_concurrent()) {
    // A replay would not restore these. A definition takes the lock and catches up first.
    const bool outlasts_rollback =
        statement.kind.may_change &&
        (verb == Verb::kPragma || verb == Verb::kAttach || verb == Verb::kDetach);
    if (outlasts_rollback || (open_.may_yield && !IsReplayable(statement))) open_.record.Abandon();
    co_return true;
  }
  if (verb == Verb::kCommit) {
    // A transaction that wrote nothing takes effect at its snapshot.
    bool ok = !connection().in_write_transaction();
    open_.read_snapshot.reset();
    if (!ok) ok = co_await Escalate(context);
    if (!ok) FailCommit(context);
    co_return ok;
  }
  // The snapshot is the newest state, durable or not. An older one would only cause conflicts.
  if (!session_.snapshot().has_value()) session_.ReadNewestState();
  if (NeedsWriteLock(statement)) {
    session_.executor().contention().Count(&ContentionWatch::Totals::escalations);
    const bool has_lock = co_await Escalate(context);
    co_return has_lock;
  }
  co_return !WantsNewest(statement) || !IsBehind() || !IsCatchUpCheap() || TryCatchUp(context);
}

bool ConcurrentTransaction::NeedsWriteLock(const Statement& statement) const {
  if (!IsReplayable(statement)) return statement.kind.verb != Verb::kUnknown;
  const bool writes = open_.has_written || statement.kind.may_change;
  return writes && !IsUncheckedRead(statement) && !open_.record.HasRoomFor(statement);
}

// Locks show whether the rows that a statement finds are the newest, but not which it misses.
bool ConcurrentTransaction::WantsNewest(const Statement& statement) const {
  if (!statement.kind.locking.empty()) return true;
  const Isolation isolation = IsolationOf(statement);
  if (isolation == Isolation::kSerializable) return false;
  switch (statement.kind.verb) {
    case Verb::kSelect:
      return isolation == Isolation::kReadCommitted || !open_.read_snapshot.has_value();
    case Verb::kInsert:
      return statement.sql.find("SELECT") != std::string::npos;
    default:
      return statement.kind.changes_rows();
  }
}

// SQLite would keep the transaction open. It could then hold the write lock while its client is
// idle, or be committed by the next BEGIN of a MySQL client.
void ConcurrentTransaction::FailCommit(RequestContext& context) {
  if (connection().in_transaction()) context.error()->message += "; the transaction is rolled back";
  session_.RollBack();
  session_.rules().Forget();
}

Task<bool> ConcurrentTransaction::Escalate(RequestContext& context) {
  const bool has_slow_reads = !open_.record.AreReadsQuick() && !session_.holds_write_lock();
  if (has_slow_reads && IsBehind() && !CatchUp(context)) co_return false;
  const bool has_locks = co_await LockReplayedRows(context);
  // Without its record, it could not go on to another shard from an old snapshot.
  if (!has_locks || (open_.is_routed && !TryRenewReadSnapshot(context))) co_return false;
  open_.mode = Mode::kPlain;
  open_.keeps_write_lock = true;
  open_.record.Abandon();
  PublishInserts();
  co_return true;
}

Task<bool> ConcurrentTransaction::PrepareAttempt(RequestContext& context, Attempt& attempt) {
  attempt.takes_locks = attempt.source != nullptr && TakesLocks(context, *attempt.source);
  if (!attempt.is_write && !attempt.takes_locks) co_return true;
  bool needs_write_lock = attempt.source == nullptr || attempt.source->kind.verb == Verb::kUnknown;
  if (is_concurrent() || (!attempt.is_write && !connection().in_transaction())) {
    if (!is_concurrent()) session_.ReadNewestState();
    if (attempt.takes_locks && !Rewrite(context, attempt, &needs_write_lock)) co_return false;
    if (!needs_write_lock) co_return true;
    session_.executor().contention().Count(&ContentionWatch::Totals::escalations);
  }
  Task<bool> locked = is_concurrent() ? Escalate(context) : PrepareToWrite(context);
  const bool has_lock = co_await locked;
  if (!has_lock ||
      (open_.record.is_complete() && !open_.is_outdated && IsBehind() && !TryCatchUp(context))) {
    co_return false;
  }
  if (connection().volume_file() == nullptr) co_return true;
  if (open_.locking == Locking::kUndecided && !attempt.prepared.kind().controls())
    ChooseLocking(context);
  if (!attempt.is_write && IsBehind())
    co_return context.FailConflict("another transaction changed what it has read");
  open_.keeps_write_lock |= !attempt.is_write;
  attempt.takes_locks &= open_.locking == Locking::kRows;
  co_return !attempt.takes_locks || Rewrite(context, attempt, &needs_write_lock);
}

// Concurrent transactions that begin meanwhile wait for the lock on the database.
void ConcurrentTransaction::ChooseLocking(const RequestContext& context) {
  commit_before_ = connection().file().last_commit();
  const bool is_alone = !session_.executor().coordinator().has_concurrent() && !open_.may_yield &&
                        (!connection().in_transaction() || BringsCommit(context)) &&
                        locks().Join()->locks.TryAcquire(locks().owner(), {kDatabaseKey});
  open_.locking = is_alone ? Locking::kDatabase : Locking::kRows;
}

bool ConcurrentTransaction::Rewrite(RequestContext& context, Attempt& attempt,
                                    bool* needs_write_lock) {
  const Statement& source = *attempt.source;
  RecordedStatement& recorded = attempt.recorded;
  const bool was_in_transaction = connection().in_transaction();
  recorded.locks = {};
  std::string sql = source.kind.locking.empty()
                        ? ""
                        : connection().row_watch().PlanLocks(source, &recorded.locks);
  if (!recorded.locks.unknown_table.empty()) {
    return context.Fail({.code = absl::StatusCode::kInvalidArgument,
                         .message = Text("the locking clause names ", recorded.locks.unknown_table,
                                         ", which is no table or alias of its query"),
                         .mysql_number = 3568});
  }
  const StatementKind kind = sql.empty() || !attempt.is_write ? source.kind : Classify(sql);
  if (kind.verb == Verb::kInsert && session_.executor().coordinator().has_concurrent()) {
    InsertPlan plan;
    const int rc = connection().row_ids().Plan(sql.empty() ? source.sql : sql, kind.target, &plan);
    if (rc != SQLITE_OK) return context.FailStatement(rc, was_in_transaction);
    *needs_write_lock |= plan.kind == InsertPlan::kUnreservable;
    if (plan.kind == InsertPlan::kRewritten) sql = std::move(plan.sql);
    recorded.ids = std::move(plan.ids);
    locks().Join();
    attempt.id_source = {.coordinator = &session_.executor().coordinator(),
                         .owner = locks().owner(),
                         .has_write_lock = session_.holds_write_lock(),
                         .floor = plan.floor};
  }
  if (sql.empty()) return true;
  // The rewritten text may pass a limit of SQLite that the client's text does not.
  PreparedStatement rewritten;
  const int rc = connection().statements().Prepare(sql, &rewritten, kind);
  if (!IsRepeatable(rc)) return context.FailStatement(rc, was_in_transaction);
  if (rc == SQLITE_OK && BindParameters(source, rewritten).ok()) {
    attempt.rewritten = std::move(rewritten);
    recorded.rewritten = std::move(sql);
    return true;
  }
  *needs_write_lock = true;
  return source.kind.locking.empty() ||
         context.Check(absl::UnimplementedError(
             "the rows of this query cannot be locked: give its common table "
             "expressions other names than tables have, or simplify it"));
}

// Reservations must avoid the ids that were inserted under the write lock.
void ConcurrentTransaction::PublishInserts() {
  if (!session_.holds_write_lock()) return;
  for (const auto& [table, id] : connection().row_watch().TakeInserted())
    locks().Join()->ids.NoteInserted(table, id);
}

void ConcurrentTransaction::BeginAttempt(Attempt& attempt) {
  RowWatch& watch = connection().row_watch();
  attempt.is_outside = !connection().in_transaction();
  if (attempt.rewritten.get() != nullptr)
    connection().row_ids().Begin(&attempt.recorded.ids, attempt.id_source);
  if (attempt.takes_locks) {
    watch.Begin(*attempt.source, &attempt.recorded.locks,
                [this](std::span<const LockRequest> requests) {
                  locks().TakeFree(&requests);
                  return requests.empty();
                });
    const bool runs_once = session_.holds_write_lock() && !open_.may_yield && !attempt.is_outside;
    attempt.withholds_rows = attempt.after != Next::kRunLocked && !runs_once &&
                             !(attempt.is_outside && attempt.is_write);
  } else if (attempt.is_write) {
    watch.NoteUnwatchedWrite(attempt.prepared.kind());
  }
  // A statement that commits by itself knows its rows only when it has run.
  if (attempt.takes_locks && attempt.is_outside && attempt.is_write) {
    watch.AddCommitVeto([this, &watch] {
      wanted_ = watch.TakeRequests(/*with_ids_of_triggers=*/true);
      std::span<const LockRequest> requests = wanted_;
      locks().TakeFree(&requests);
      if (requests.empty()) wanted_.clear();
      return !wanted_.empty();
    });
  }
  const Verb verb = attempt.prepared.kind().verb;
  if (!is_recorded() || attempt.source == nullptr || verb == Verb::kCommit ||
      verb == Verb::kRollback)
    return;
  open_.has_written |= attempt.is_write;
  if (IsUncheckedRead(*attempt.source)) {
    open_.record.NoteUncheckedRead();
    if (!IsDormantRead(*attempt.source)) return;
  } else if (!open_.record.HasRoomFor(*attempt.source)) {
    return open_.record.Abandon();
  }
  attempt.recorded.statement = *attempt.source;
  attempt.recording.emplace(&connection(), &attempt.recorded, /*may_skip=*/!open_.has_written);
}

void ConcurrentTransaction::EndAttempt(Attempt& attempt, bool stepped, int rc) {
  if (attempt.rewritten.get() != nullptr) connection().row_ids().End();
  if (attempt.takes_locks) attempt.recorded.written = connection().row_watch().End();
  connection().row_watch().ClearCommitVetoes();
  if (attempt.is_write && rc != SQLITE_CONSTRAINT_COMMITHOOK) PublishInserts();
  if (!attempt.recording.has_value()) return;
  const bool is_stopped = !stepped || !IsRepeatable(rc);
  if (is_stopped) attempt.recorded.max_rows = attempt.recording->rows();
  attempt.recorded.digest =
      attempt.recording->Finish(attempt.running().get(), is_stopped ? SQLITE_OK : rc);
  attempt.recording.reset();
}

void ConcurrentTransaction::KeepAttempt(const RequestContext& context, Attempt& attempt,
                                        bool stepped, int rc) {
  const StatementKind& kind = attempt.prepared.kind();
  if (kind.begins() && attempt.is_outside && rc == SQLITE_OK && !attempt.is_write) {
    return BeginRecord(context, sqlite3_sql(attempt.prepared.get()));
  }
  if (kind.verb == Verb::kRollbackTo && open_.read_snapshot.has_value())
    open_.read_snapshot->ForgetOwnRows();
  if (!is_recorded() || attempt.source == nullptr || kind.verb == Verb::kCommit ||
      kind.verb == Verb::kRollback)
    return;
  if (rc == SQLITE_OK) connection().row_watch().NoteSavepoint(*attempt.source);
  if (rc != SQLITE_OK && attempt.takes_locks && !attempt.has_changed)
    connection().row_watch().NoteUndone();
  const Isolation isolation = IsolationOf(*attempt.source);
  RecordedStatement& recorded = attempt.recorded;
  const bool is_stopped = !stepped || !IsRepeatable(rc);
  if (IsUncheckedRead(*attempt.source)) {
    const bool has_read = sqlite3_txn_state(connection().db(), "main") != SQLITE_TXN_NONE;
    if (isolation == Isolation::kRepeatableRead && has_read && !open_.read_snapshot.has_value()) {
      open_.read_snapshot.emplace(&session_, open_.is_routed ? &open_.record : nullptr);
    }
    if (IsDormantRead(*attempt.source) && recorded.max_rows > 0)
      open_.record.AddDormant(std::move(recorded));
    return;
  }
  // What was stopped before its first row has shown nothing, and SQLite has undone it. Below
  // SERIALIZABLE an error is no promise, and at READ COMMITTED a locking read promises only its
  // rows.
  const bool is_unchecked =
      (is_stopped && recorded.max_rows == 0) ||
      (isolation != Isolation::kSerializable && rc != SQLITE_OK && !attempt.has_changed) ||
      (isolation == Isolation::kReadCommitted && attempt.takes_locks && !attempt.is_write &&
       recorded.locks.names_all_rows);
  if (!is_unchecked && is_stopped && attempt.is_write) open_.record.Abandon();
  if (!is_unchecked && open_.record.is_complete()) open_.record.Add(std::move(recorded));
  const bool is_last_catch_up = connection().in_write_transaction() && !open_.may_yield;
  if (open_.mode == Mode::kDeferred && (is_last_catch_up || !open_.record.AreReadsQuick())) {
    open_.mode = Mode::kPlain;
    open_.record.Abandon();
  }
}

// "No such table" tells of the schema.
void ConcurrentTransaction::RecordFailureToPrepare(const Statement& statement, int rc) {
  TransactionRecord& record = open_.record;
  if (!record.is_complete() || rc != SQLITE_ERROR || !IsReplayable(statement) ||
      IsolationOf(statement) != Isolation::kSerializable) {
    return;
  }
  if (!record.HasRoomFor(statement)) return record.Abandon();
  RecordedStatement recorded{.statement = statement, .is_prepared = false};
  recorded.digest = RecordedRun(&connection(), &recorded, /*may_skip=*/false).Finish(nullptr, rc);
  record.Add(std::move(recorded));
}

}  // namespace sextant::sql

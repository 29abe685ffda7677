// Runs many write transactions at once on SQLite, which allows only one writer.
//
// A plain transaction holds the volume's one *write lock* from BEGIN to COMMIT, so each round trip
// of its client delays all other writers. A concurrent transaction runs without that lock:
//
// 1. It reads a snapshot. Its changed pages stay private to its connection.
// 2. It keeps a *record* of its statements, with a digest of each result. Below SERIALIZABLE, the
//    record has the images of the written rows, and leaves plain queries out.
// 3. Each write or locking query runs first, which reveals its rows, and locks them before it
//    replies. If a row was locked or has changed since the snapshot, the statement waits, catches
//    up and runs again. Each run is an *attempt*.
// 4. To *catch up*, the transaction rolls back, and replays its record on the newest state. A
//    result that differs from what the client has seen is a *conflict*, and aborts the transaction.
// 5. At COMMIT it *escalates*: it takes the write lock, catches up if others have committed, and
//    drops its record. It then commits as a plain transaction does.
//
// Results are compared, and not pages, because almost all inserts share a table's last page. Row
// locks make transactions wait where they would otherwise have a conflict. There are no gap locks,
// because SQLite does not tell which range it has scanned; the last replay finds phantoms instead.
// A statement that a replay could not repeat makes the transaction escalate early.
//
// Two other kinds of transaction use the record. A *deferred* one records its reads, so that it can
// catch up when its first write takes the write lock. One that a shard *router* runs records even
// under that lock, so that it can yield the lock and replay later.
//
// Invariants:
// - Pages are committed only under the write lock, and only on the state that they were made on.
// - A replay repeats all that the record must have, or does not run. A record with a gap is
//   *abandoned*, and its transaction has a conflict if it needs to catch up.
// - While a concurrent transaction is open, the coordinator counts it, and each writer that begins
//   locks its rows. Without any, a short write takes one lock on the whole database.
// - Once a statement has replied, its rows stay locked until the transaction ends.
//
// This file decides what a statement needs before it runs. The rest of the class is in
// concurrent_record.cc (step 2), concurrent_row_locks.cc (3) and concurrent_catch_up.cc (4).
#include "compute-node/sql/concurrent/concurrent_transaction.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/text.h"
#include "compute-node/sql/own_query.h"
#include "compute-node/sql/request_context.h"
#include "compute-node/sql/sql_error.h"
#include "compute-node/sql/statement_io.h"
#include "compute-node/sql/write_access.h"
#include "sql/request/outline.h"
#include "sql/shard/step_statement.h"

namespace sextant::sql {
namespace {

constexpr int kMysqlUnresolvedTableLock = 3568;

// A record is of use only to a transaction that may write, and that can outlast its request.
bool CanReplay(const RequestContext& context) {
  const Request& request = context.request();
  const bool has_writable_volume = context.connection().volume_file() != nullptr &&
                                   !context.options().is_read_only && !context.is_in_past();
  const bool is_interactive =
      !request.is_atomic && !request.manages_users && !context.is_one_shot();
  return has_writable_volume && is_interactive &&
         auth::CheckMay(request.role, auth::Permission::kWriteRows).ok();
}

// Whether the request also ends its transaction. It then holds the write lock over no round trip to
// the client, and gains nothing from being concurrent.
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

// Freeing statements takes a quarter as long as replaying them. The caller holds the write lock, so
// another thread frees a long record.
void FreeIfLong(std::vector<RecordedStatement>* statements, run::WorkerPool* pool) {
  constexpr size_t kFreedInAMillisecond = 500;
  if (statements->size() <= kFreedInAMillisecond) return;
  pool->Post([spent = std::make_shared<std::vector<RecordedStatement>>(
                  std::exchange(*statements, {}))] { spent->clear(); });
}

}  // namespace

Connection& ConcurrentTransaction::connection() const { return session_.connection(); }

SessionLocks& ConcurrentTransaction::locks() const { return session_.locks(); }

void ConcurrentTransaction::Enter(Event event) {
  const std::optional<State> next = StateAfter(open_.state, event);
  SEXTANT_CHECK(next.has_value()) << "event " << static_cast<int>(event)
                                  << " of a transaction in state " << static_cast<int>(open_.state);
  SEXTANT_CHECK(event == Event::kDropRecord || !KeepsWriteLock(*next) ||
                session_.holds_write_lock())
      << "a transaction keeps a write lock that it does not hold";
  open_.state = *next;
  if (!is_recorded()) open_.record.Abandon();
  CheckInvariants();
}

void ConcurrentTransaction::CheckInvariants() const {
  SEXTANT_CHECK(is_recorded() || !open_.record.is_complete()) << "a record is never replayed";
  SEXTANT_CHECK(!is_concurrent() || open_.counted != nullptr)
      << "single writes would not see a concurrent transaction";
  SEXTANT_CHECK(open_.counted == nullptr || open_.locking == Locking::kRows)
      << "a concurrent transaction does not lock its rows";
  SEXTANT_CHECK(open_.state != State::kDeferred || open_.counted == nullptr)
      << "a concurrent transaction has become deferred";
}

bool ConcurrentTransaction::IsWanted(const RequestContext& context, Begin begin) {
  if (begin.is_exclusive || !CanReplay(context)) return false;
  return begin.is_concurrent ||
         (context.connection().settings().concurrent_transactions && !BringsCommit(context));
}

void ConcurrentTransaction::BeginRecord(const RequestContext& context, std::string opener) {
  if (!CanReplay(context)) return;
  Enter(Event::kBegin);
  open_.is_routed = context.request().shard.has_value();
  open_.record = TransactionRecord(std::move(opener), connection().writes());
}

// From here on, SQLite may write without the write lock, and other writers lock their rows.
void ConcurrentTransaction::BecomeConcurrent() {
  open_.locking = Locking::kRows;
  open_.counted = session_.executor().coordinator().CountConcurrent();
  Enter(Event::kBecomeConcurrent);
  open_.caught_up_at = run::Now();
  commit_before_ = connection().file().last_commit();
  locks().Join();
  connection().volume_file()->SetWritesPrivately(true);
  session_.executor().contention().Count(&ContentionWatch::Totals::concurrent);
}

void ConcurrentTransaction::End() {
  // A plain read has nothing to release.
  if (open_.locking == Locking::kUndecided && !locks().has_joined() && open_.state == State::kPlain)
    return;
  // The lock table keeps the LSN of the commit with each released lock. The next holder compares it
  // with its own snapshot, and so learns whether the row has changed.
  const Lsn commit = connection().file().last_commit();
  const bool has_committed = open_.locking != Locking::kUndecided && commit != commit_before_;
  locks().EndDefinition(session_.executor().engine().head());
  locks().EndTransaction(has_committed ? std::optional(commit) : std::nullopt);
  connection().row_watch().Clear();
  connection().volume_file()->SetWritesPrivately(false);
  open_ = Open();
  wanted_.clear();
}

// The router has taken this shard's write lock for the transaction, which may now span shards. The
// transaction moves to the newest state, and goes on recording so that it can yield.
//
// At REPEATABLE READ its plain queries have shown an old snapshot, which other shards do not have.
// They were recorded as *dormant* reads, which replays skip. From now on replays check them, and a
// record that lacks one is abandoned.
bool ConcurrentTransaction::KeepWriteLock(RequestContext& context) {
  const bool has_yielded = open_.state == State::kRouterYielded;
  if (has_yielded) locks().Join()->locks.SetAway(locks().owner(), false);
  const bool has_old_reads = HasOldReadSnapshot();
  open_.read_snapshot.reset();
  if (open_.record.lacks_dormant()) open_.record.Abandon();
  open_.record.SetChecksDormant(true);
  if ((has_yielded || has_old_reads || NeedsLastCatchUp()) && !CatchUp(context)) return false;
  Enter(Event::kRouterLock);
  PublishInserts();
  return true;
}

// A router avoids deadlocks by waiting for the write locks of shards only in rising order, and for
// a row lock only without any. To keep that rule, it makes the transaction give this lock up. The
// changes are rolled back, the record and the row locks stay, and KeepWriteLock replays later.
bool ConcurrentTransaction::YieldWriteLock(RequestContext& context) {
  if (!session_.holds_write_lock()) return true;
  if (!is_recorded() || !open_.record.is_complete())
    return context.Fail({.code = shard::kStepRefused});
  int rc = RunOwnQuery(connection(), "ROLLBACK");
  if (rc == SQLITE_OK) rc = RunOwnQuery(connection(), "BEGIN");
  if (rc != SQLITE_OK) return context.FailWithSqlite(rc);
  Enter(Event::kRouterYield);
  locks().Join()->locks.SetAway(locks().owner(), true);
  return true;
}

// Only MySQL's clients choose a level. The lower levels rely on row images and on a second
// connection, and neither has the session's temporary tables or what a virtual table has written.
// With such tables, the transaction is therefore serializable.
Isolation ConcurrentTransaction::ChosenIsolation(const Statement& statement) const {
  const bool may_choose = statement.mysql.has_value() && connection().settings().mysql_isolation &&
                          !connection().has_other_schemas() &&
                          !connection().facts().has_virtual_tables;
  return may_choose ? statement.mysql->isolation : Isolation::kSerializable;
}

// The snapshot of REPEATABLE READ covers only this shard, so at that level a transaction that may
// span shards is serializable.
Isolation ConcurrentTransaction::IsolationOf(const Statement& statement) const {
  const Isolation chosen = ChosenIsolation(statement);
  return is_of_router() && chosen == Isolation::kRepeatableRead ? Isolation::kSerializable : chosen;
}

bool ConcurrentTransaction::IsUncheckedRead(const Statement& statement) const {
  return statement.kind.verb == Verb::kSelect && statement.kind.locking.empty() &&
         IsolationOf(statement) != Isolation::kSerializable;
}

bool ConcurrentTransaction::IsDormantRead(const Statement& statement) const {
  return open_.is_routed && IsolationOf(statement) == Isolation::kRepeatableRead;
}

// At REPEATABLE READ, writes need the newest rows while plain queries must show the first snapshot.
// A SQLite connection has only one snapshot. Once a catch-up has moved it, the plain queries run on
// a second connection.
RepeatableRead* ConcurrentTransaction::FindReadSnapshot(const Statement& statement) {
  if (!open_.read_snapshot.has_value() || statement.is_only_described ||
      !IsUncheckedRead(statement) || IsolationOf(statement) != Isolation::kRepeatableRead) {
    return nullptr;
  }
  const bool has_moved =
      open_.read_snapshot->read_point() != connection().volume_file()->read_point();
  return has_moved ? &*open_.read_snapshot : nullptr;
}

// Where a session cannot write, it ignores locking clauses.
bool ConcurrentTransaction::TakesLocks(const RequestContext& context,
                                       const Statement& statement) const {
  if (connection().volume_file() == nullptr || context.request().manages_users) return false;
  if (statement.kind.changes_rows()) return true;
  if (statement.kind.locking.empty() || statement.kind.verb != Verb::kSelect) return false;
  const bool is_read_only = context.options().is_read_only || session_.is_read_only();
  const bool is_in_past = context.is_in_past() || session_.is_in_past();
  return !is_read_only && !is_in_past &&
         auth::CheckMay(context.request().role, auth::Permission::kWriteRows).ok();
}

// Runs once before each statement of a recorded transaction. The transaction escalates if the
// statement needs the write lock. Otherwise it catches up if the statement should see the newest
// rows, and either the level demands that or the replay is cheap enough.
Task<bool> ConcurrentTransaction::PrepareStatement(RequestContext& context,
                                                   const Statement& statement) {
  SEXTANT_CHECK(is_recorded());
  const Verb verb = statement.kind.verb;
  if (verb == Verb::kRollback || verb == Verb::kEmpty) co_return true;
  CheckInvariants();
  if (!is_concurrent()) co_return PrepareDeferred(context, statement);
  if (verb == Verb::kCommit) {
    const bool ok = co_await PrepareCommit(context);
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
  const bool catches_up = IsBehind() && MayCatchUpFor(statement) && WantsNewest(statement);
  co_return !catches_up || CatchUpFor(context, statement);
}

bool ConcurrentTransaction::PrepareDeferred(RequestContext& context, const Statement& statement) {
  // A replay begins with a rollback, so it cannot repeat a statement whose effect outlasts one. A
  // definition does no harm here: it takes the write lock and catches up before it runs, and no
  // replay follows. The exception is a router's transaction, which may yield and replay again.
  const Verb verb = statement.kind.verb;
  const bool outlasts_rollback =
      statement.kind.may_change &&
      (verb == Verb::kPragma || verb == Verb::kAttach || verb == Verb::kDetach);
  if (outlasts_rollback || (is_of_router() && !IsReplayable(statement))) open_.record.Abandon();
  // A router's transaction reads all shards as of one consistent cut, so it must not move on here.
  const bool catches_up =
      !open_.is_routed && IsUncheckedRead(statement) && IsBehind() && WantsNewest(statement);
  return !catches_up || CatchUp(context);
}

// A transaction that has written escalates. One that has not takes effect at its snapshot, and
// needs neither the write lock nor a replay. There is one exception. Below SERIALIZABLE, its
// locking queries rely on their row locks, and a definition such as TRUNCATE ignores those. If one
// may have committed, a replay must show that the locked rows are still there.
Task<bool> ConcurrentTransaction::PrepareCommit(RequestContext& context) {
  open_.read_snapshot.reset();
  const auto relies_on_locks = [](const RecordedStatement& recorded) {
    return recorded.rerun != RecordedStatement::kAlways;
  };
  const bool may_have_lost_locks = !connection().in_write_transaction() && IsBehind() &&
                                   MayHaveMissedDefinition() &&
                                   std::ranges::any_of(open_.record.statements(), relies_on_locks);
  if (may_have_lost_locks && !CatchUp(context)) co_return false;
  bool ok = !connection().in_write_transaction();
  if (!ok) ok = co_await Escalate(context);
  co_return ok;
}

// A transaction *spills* when its changed pages outgrow their memory and go to a file. It then
// escalates, so that no replay repeats so much work. A router's transaction does not, because it
// needs its record to go on to another shard.
bool ConcurrentTransaction::EscalatesAtSpill(const Statement& statement) const {
  return is_concurrent() && !open_.is_routed && open_.record.is_complete() &&
         statement.kind.changes_rows();
}

// Interrupting the statement has made SQLite roll the whole transaction back. A replay restores it
// before the wait for the write lock, so that the transaction is intact if that wait fails.
Task<bool> ConcurrentTransaction::RestartUnderWriteLock(RequestContext& context) {
  session_.executor().contention().Count(&ContentionWatch::Totals::escalations);
  open_.awaited.reset();
  bool has_lock = CatchUp(context);
  if (has_lock) has_lock = co_await Escalate(context);
  co_return has_lock&& context.RunAgain(Rerun::kSpilled);
}

// A concurrent transaction escalates before a statement that a replay cannot repeat, before a write
// once it has spilled, and before its record would overflow. A transaction that only reads abandons
// a full record instead, because it commits without a replay. An unknown statement is left to
// PrepareAttempt, which knows from SQLite whether it writes.
bool ConcurrentTransaction::NeedsWriteLock(const Statement& statement) const {
  if (!IsReplayable(statement)) return statement.kind.verb != Verb::kUnknown;
  if (EscalatesAtSpill(statement) && connection().has_spilled()) return true;
  const bool writes = open_.record.has_written() || statement.kind.may_change;
  return writes && !IsUncheckedRead(statement) && !open_.record.HasRoomFor(statement);
}

// A failed COMMIT rolls the transaction back, although SQLite would keep it open. It could then
// hold the write lock while its client is idle, or be committed by a MySQL client's next BEGIN.
void ConcurrentTransaction::FailCommit(RequestContext& context) {
  if (connection().in_transaction()) context.error()->message += "; the transaction is rolled back";
  session_.RollBack();
}

Task<bool> ConcurrentTransaction::Escalate(RequestContext& context) {
  // Slow queries must not run under the write lock, so they are checked before it is taken. The
  // last replay can then skip those whose pages have not changed again.
  const bool has_slow_reads = !open_.record.AreReadsQuick() && !session_.holds_write_lock();
  if (has_slow_reads && NeedsLastCatchUp() && !CatchUp(context, /*checks_ranges=*/true))
    co_return false;
  // This takes the write lock, catches up, and locks any further rows that the replay has written.
  const bool has_locks = co_await LockReplayedRows(context);
  // A router's transaction cannot go on to another shard from an old read snapshot without its
  // record. So it tries to renew that snapshot while it still has the record.
  if (!has_locks || (open_.is_routed && !TryRenewReadSnapshot(context))) co_return false;
  FreeIfLong(&open_.record.statements(), &context.pool());
  Enter(Event::kEscalate);
  PublishInserts();
  co_return true;
}

// Runs before each attempt of a write or a locking query, in every kind of transaction and outside
// any. It decides whether the attempt needs the write lock, and how it locks its rows.
Task<bool> ConcurrentTransaction::PrepareAttempt(RequestContext& context, Attempt& attempt) {
  attempt.takes_locks = attempt.source != nullptr && TakesLocks(context, *attempt.source);
  if (!attempt.is_write && !attempt.takes_locks) co_return true;
  bool needs_write_lock = attempt.source == nullptr || attempt.source->kind.verb == Verb::kUnknown;
  const bool is_single_query = !attempt.is_write && !connection().in_transaction();
  // Row locks suffice in a concurrent transaction, and for a locking query outside a transaction,
  // unless the statement is unknown or cannot be rewritten.
  if (is_concurrent() || is_single_query) {
    if (!is_concurrent()) session_.ReadNewestState();
    if (attempt.takes_locks && !Rewrite(context, attempt, &needs_write_lock)) co_return false;
    if (!needs_write_lock) co_return true;
    session_.executor().contention().Count(&ContentionWatch::Totals::escalations);
  }

  // All other attempts run under the write lock, and on the newest state. A deferred transaction
  // may have read an older one, and catches up.
  Task<bool> locked = is_concurrent() ? Escalate(context) : PrepareToWrite(context);
  const bool has_lock = co_await locked;
  if (!has_lock) co_return false;
  const bool can_catch_up = open_.record.is_complete() && !open_.record.is_outdated();
  if (can_catch_up && IsBehind() && !TryCatchUp(context)) co_return false;
  if (connection().volume_file() == nullptr) co_return true;
  const bool controls = attempt.prepared.kind().controls();
  if (open_.locking == Locking::kUndecided && !controls) ChooseLocking(context);
  // A definition takes no row locks, and may delete or renumber locked rows. It is announced, so
  // that the holders of those locks check their rows.
  const bool is_definition = !attempt.takes_locks && !controls &&
                             !IsTemporaryDefinition(sqlite3_sql(attempt.prepared.get()));
  if (is_definition) locks().NoteDefinition();
  // A locking query must show the newest rows, and keeps the write lock until the transaction ends.
  if (!attempt.is_write && IsBehind())
    co_return context.FailConflict("another transaction changed what it has read");
  if (!attempt.is_write) Enter(Event::kPin);
  attempt.takes_locks &= open_.locking == Locking::kRows;
  co_return !attempt.takes_locks || Rewrite(context, attempt, &needs_write_lock);
}

// The holder of the write lock must respect row locks too. If it ends within this request and no
// concurrent transaction is open, one lock on the database spares it the cost of finding its rows.
// Concurrent transactions that begin meanwhile wait for that lock at their first row lock.
void ConcurrentTransaction::ChooseLocking(const RequestContext& context) {
  SEXTANT_CHECK(open_.counted == nullptr) << "a concurrent transaction always locks its rows";
  commit_before_ = connection().file().last_commit();
  const bool is_alone = !session_.executor().coordinator().has_concurrent() && !is_of_router();
  const bool wants_database = is_alone && (!connection().in_transaction() || BringsCommit(context));
  const bool has_database =
      wants_database && locks().Join()->locks.TryAcquire(locks().owner(), {kDatabaseKey});
  open_.locking = has_database ? Locking::kDatabase : Locking::kRows;
}

bool ConcurrentTransaction::Rewrite(RequestContext& context, Attempt& attempt,
                                    bool* needs_write_lock) {
  SEXTANT_CHECK(attempt.takes_locks && attempt.source != nullptr);
  const Statement& source = *attempt.source;
  RecordedStatement& recorded = attempt.recorded;
  recorded.locks = {};
  std::string sql;  // It stays empty while the client's text can run as it is.
  // SQLite has no locking clause. The query instead calls a function for each row that it finds.
  if (!source.kind.locking.empty()) {
    const int rc = connection().row_watch().PlanLocks(source, &recorded.locks, &sql);
    if (rc != SQLITE_OK) return context.FailWithSqlite(rc);
  }
  if (!recorded.locks.unknown_table.empty()) {
    return context.Fail({.code = absl::StatusCode::kInvalidArgument,
                         .message = Text("the locking clause names ", recorded.locks.unknown_table,
                                         ", which is no table or alias of its query"),
                         .mysql_number = kMysqlUnresolvedTableLock});
  }
  if (const int rc = PlanExactly(context, attempt); rc != SQLITE_OK)
    return context.FailWithSqlite(rc);
  // SQLite may empty a table without reporting its rows, and the images need each of them.
  if (sql.empty() && recorded.locks.is_exact) sql = RowByRowDelete(source);
  StatementKind kind = sql.empty() || !attempt.is_write ? source.kind : Classify(sql);
  kind.packed_rows = source.kind.packed_rows;
  // On their private snapshots, two inserts would choose the same rowid. Clients see that id, so
  // one of them would always have a conflict. The INSERT therefore names ids that it reserves.
  if (kind.verb == Verb::kInsert && session_.executor().coordinator().has_concurrent()) {
    InsertPlan plan;
    const int rc = connection().row_ids().Plan(sql.empty() ? source.sql : sql, kind, &plan);
    if (rc != SQLITE_OK) return context.FailWithSqlite(rc);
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
  // The rewritten text may exceed a limit of SQLite that the client's text does not. A write then
  // runs unchanged under the write lock. A locking query has no other way to lock, and fails.
  PreparedStatement rewritten;
  const int rc = connection().statements().Prepare(sql, &rewritten, kind);
  if (!IsRepeatable(rc)) return context.FailWithSqlite(rc);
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

// Below SERIALIZABLE, a statement that may be replayed is *exact*: the replay must keep the rows
// of its first run, with their ids. A statement *by key* reads only rows that it locks, so the
// commit need not check its range.
int ConcurrentTransaction::PlanExactly(const RequestContext& context, Attempt& attempt) {
  const Statement& source = *attempt.source;
  LockPlan& plan = attempt.recorded.locks;
  const Isolation isolation = ChosenIsolation(source);
  plan.is_exact = isolation != Isolation::kSerializable && open_.record.is_complete() &&
                  (is_concurrent() || is_of_router());
  if (plan.is_exact) {
    uint32_t version = 0;
    int rc = session_.snapshot().has_value() ? SQLITE_OK : PinSnapshot(connection(), &version);
    if (rc != SQLITE_OK) return rc;
    rc = connection().row_watch().IsByKey(source, &attempt.is_by_key);
    if (!IsRepeatable(rc)) return rc;
    plan.keeps_chosen = !attempt.is_write && plan.names_all_rows &&
                        (attempt.is_by_key || isolation == Isolation::kReadCommitted);
  }
  // The statements of a trigger cannot be rewritten, so an exact statement reserves a block of ids
  // for their rows. A holder of the write lock does so too, or it would wait for the ids of others.
  // Under a router it reserves none, because a table's copies on several shards need the same ids.
  const bool reserves = is_concurrent() ? plan.is_exact : !context.request().shard.has_value();
  if (!reserves || !connection().in_transaction() || !MayReserveForTriggers(source))
    return SQLITE_OK;
  locks().Join();
  return connection().row_ids().ReserveForTriggers(
      source.kind.target.table,
      {.coordinator = &session_.executor().coordinator(),
       .owner = locks().owner(),
       .has_write_lock = session_.holds_write_lock()},
      &attempt.ids_of_triggers);
}

bool ConcurrentTransaction::MayReserveForTriggers(const Statement& statement) const {
  return statement.kind.changes_rows() && connection().settings().mysql_isolation &&
         !connection().has_other_schemas() && session_.executor().coordinator().has_concurrent();
}

// Reserving ids for triggers writes to sqlite_sequence, so it needs a transaction around the
// statement. That changes nothing for a statement that is always undone as a whole, which only
// MySQL's are. If the tables cannot be found, the statement meets that error in its transaction.
bool ConcurrentTransaction::NeedsOwnTransaction(const RequestContext& context,
                                                const Statement& statement) const {
  if (connection().in_transaction() || !statement.mysql.has_value() ||
      !MayReserveForTriggers(statement) || context.request().shard.has_value() ||
      session_.rules().is_rolled_back()) {
    return false;
  }
  std::vector<std::shared_ptr<const TableKeys>> tables;
  const int rc = connection().row_ids().FindTablesOfTriggers(statement.kind.target.table, &tables);
  return rc != SQLITE_OK || !tables.empty();
}

// Older snapshots do not show the ids that were inserted under the write lock. Reservations must
// avoid those ids, so they are told.
void ConcurrentTransaction::PublishInserts() {
  if (!session_.holds_write_lock()) return;
  for (const auto& [table, id] : connection().row_watch().TakeInserted())
    locks().Join()->ids.NoteInserted(table, id);
}

}  // namespace sextant::sql

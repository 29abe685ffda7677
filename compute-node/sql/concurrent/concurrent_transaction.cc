// See concurrent_transaction.h.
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

bool CanReplay(const RequestContext& context) {
  const Request& request = context.request();
  const bool has_writable_volume = context.connection().volume_file() != nullptr &&
                                   !context.options().is_read_only && !context.is_in_past();
  const bool is_interactive =
      !request.is_atomic && !request.manages_users && !context.is_one_shot();
  return has_writable_volume && is_interactive &&
         auth::CheckMay(request.role, auth::Permission::kWriteRows).ok();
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

// Freeing statements takes a quarter as long as replaying them, and other writers wait meanwhile.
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
  if (open_.locking == Locking::kUndecided && !locks().has_joined() && open_.state == State::kPlain)
    return;
  const Lsn commit = connection().file().last_commit();
  const bool has_committed = open_.locking != Locking::kUndecided && commit != commit_before_;
  locks().EndDefinition(session_.executor().engine().head());
  locks().EndTransaction(has_committed ? std::optional(commit) : std::nullopt);
  connection().row_watch().Clear();
  connection().volume_file()->SetWritesPrivately(false);
  open_ = Open();
  wanted_.clear();
}

// From here on the transaction is recorded under the write lock, so that the router can yield.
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

// Neither the read snapshot nor row images have the session's temporary tables, or what a virtual
// table has written.
Isolation ConcurrentTransaction::ChosenIsolation(const Statement& statement) const {
  const bool may_choose = statement.mysql.has_value() && connection().settings().mysql_isolation &&
                          !connection().has_other_schemas() &&
                          !connection().facts().has_virtual_tables;
  return may_choose ? statement.mysql->isolation : Isolation::kSerializable;
}

// The read snapshot has no other shards, so a transaction that spans shards checks its reads.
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
  // A replay would not restore what outlasts a rollback. A definition takes the write lock and
  // catches up first.
  const Verb verb = statement.kind.verb;
  const bool outlasts_rollback =
      statement.kind.may_change &&
      (verb == Verb::kPragma || verb == Verb::kAttach || verb == Verb::kDetach);
  if (outlasts_rollback || (is_of_router() && !IsReplayable(statement))) open_.record.Abandon();
  // A router's transaction stays at its cut.
  const bool catches_up =
      !open_.is_routed && IsUncheckedRead(statement) && IsBehind() && WantsNewest(statement);
  return !catches_up || CatchUp(context);
}

// A transaction that wrote nothing takes effect at its snapshot. Below SERIALIZABLE, a replay must
// first show that no definition has taken rows from under its locks.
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

// A router's transaction needs its record to go on to another shard.
bool ConcurrentTransaction::EscalatesAtSpill(const Statement& statement) const {
  return is_concurrent() && !open_.is_routed && open_.record.is_complete() &&
         statement.kind.changes_rows();
}

// The interrupt has rolled the transaction back. It is restored first, to outlast a failed wait.
Task<bool> ConcurrentTransaction::RestartUnderWriteLock(RequestContext& context) {
  session_.executor().contention().Count(&ContentionWatch::Totals::escalations);
  open_.awaited.reset();
  bool has_lock = CatchUp(context);
  if (has_lock) has_lock = co_await Escalate(context);
  co_return has_lock&& context.RunAgain(Rerun::kSpilled);
}

bool ConcurrentTransaction::NeedsWriteLock(const Statement& statement) const {
  if (!IsReplayable(statement)) return statement.kind.verb != Verb::kUnknown;
  if (EscalatesAtSpill(statement) && connection().has_spilled()) return true;
  const bool writes = open_.record.has_written() || statement.kind.may_change;
  return writes && !IsUncheckedRead(statement) && !open_.record.HasRoomFor(statement);
}

// SQLite would keep the transaction open. The transaction could then hold the write lock while its
// client is idle, or be committed by the next BEGIN of a MySQL client.
void ConcurrentTransaction::FailCommit(RequestContext& context) {
  if (connection().in_transaction()) context.error()->message += "; the transaction is rolled back";
  session_.RollBack();
}

Task<bool> ConcurrentTransaction::Escalate(RequestContext& context) {
  const bool has_slow_reads = !open_.record.AreReadsQuick() && !session_.holds_write_lock();
  if (has_slow_reads && NeedsLastCatchUp() && !CatchUp(context, /*checks_ranges=*/true))
    co_return false;
  const bool has_locks = co_await LockReplayedRows(context);
  // Without its record, the transaction could not go on to another shard from an old snapshot.
  if (!has_locks || (open_.is_routed && !TryRenewReadSnapshot(context))) co_return false;
  FreeIfLong(&open_.record.statements(), &context.pool());
  Enter(Event::kEscalate);
  PublishInserts();
  co_return true;
}

Task<bool> ConcurrentTransaction::PrepareAttempt(RequestContext& context, Attempt& attempt) {
  attempt.takes_locks = attempt.source != nullptr && TakesLocks(context, *attempt.source);
  if (!attempt.is_write && !attempt.takes_locks) co_return true;
  bool needs_write_lock = attempt.source == nullptr || attempt.source->kind.verb == Verb::kUnknown;
  const bool is_single_query = !attempt.is_write && !connection().in_transaction();
  if (is_concurrent() || is_single_query) {
    if (!is_concurrent()) session_.ReadNewestState();
    if (attempt.takes_locks && !Rewrite(context, attempt, &needs_write_lock)) co_return false;
    if (!needs_write_lock) co_return true;
    session_.executor().contention().Count(&ContentionWatch::Totals::escalations);
  }
  Task<bool> locked = is_concurrent() ? Escalate(context) : PrepareToWrite(context);
  const bool has_lock = co_await locked;
  if (!has_lock) co_return false;
  const bool can_catch_up = open_.record.is_complete() && !open_.record.is_outdated();
  if (can_catch_up && IsBehind() && !TryCatchUp(context)) co_return false;
  if (connection().volume_file() == nullptr) co_return true;
  const bool controls = attempt.prepared.kind().controls();
  if (open_.locking == Locking::kUndecided && !controls) ChooseLocking(context);
  const bool is_definition = !attempt.takes_locks && !controls &&
                             !IsTemporaryDefinition(sqlite3_sql(attempt.prepared.get()));
  if (is_definition) locks().NoteDefinition();
  if (!attempt.is_write && IsBehind())
    co_return context.FailConflict("another transaction changed what it has read");
  if (!attempt.is_write) Enter(Event::kPin);
  attempt.takes_locks &= open_.locking == Locking::kRows;
  co_return !attempt.takes_locks || Rewrite(context, attempt, &needs_write_lock);
}

// One lock on the database spares a short transaction the cost of finding its rows. Concurrent
// transactions that begin meanwhile wait for that lock.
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
  std::string sql;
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
  if (sql.empty() && recorded.locks.is_exact) sql = RowByRowDelete(source);
  StatementKind kind = sql.empty() || !attempt.is_write ? source.kind : Classify(sql);
  kind.packed_rows = source.kind.packed_rows;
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
  // The rewritten text may pass a limit of SQLite that the client's text does not.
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

// Prepares a statement below SERIALIZABLE to be repeated with exactly its rows, so the rows of its
// triggers get reserved ids. A holder of the write lock reserves such ids too, or it would wait for
// those of others. Under a router it reserves none, because the copies of a table on several shards
// need the same ids.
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

// Only MySQL's statements are always undone as a whole. If the tables cannot be found, the
// statement meets that error again in its transaction.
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

// Reservations must avoid the ids that were inserted under the write lock.
void ConcurrentTransaction::PublishInserts() {
  if (!session_.holds_write_lock()) return;
  for (const auto& [table, id] : connection().row_watch().TakeInserted())
    locks().Join()->ids.NoteInserted(table, id);
}

}  // namespace sextant::sql

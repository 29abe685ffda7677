// See concurrent_transaction.h.
#include "compute-node/sql/concurrent_transaction.h"

#include <algorithm>
#include <utility>

#include "compute-node/sql/own_query.h"
#include "compute-node/sql/request_context.h"
#include "compute-node/sql/statement_io.h"
#include "compute-node/sql/write_access.h"
#include "sql/request/outline.h"
#include "sql/shard/step_statement.h"
#include "sql/text/redact.h"

namespace sextant::sql {
namespace {

// Whether a ROLLBACK undoes all that the statement does, and a replay repeats it cheaply.
bool IsReplayable(const StatementKind& kind) {
  return !kind.may_change || kind.changes_rows() || kind.verb == Verb::kRelease;
}

bool CanReplay(const RequestContext& context) {
  const Request& request = context.request();
  return context.connection().volume_file() != nullptr && !context.options().is_read_only &&
         !context.is_in_past() && !request.is_atomic && !request.manages_users &&
         !context.is_one_shot() && auth::CheckMay(request.role, auth::Permission::kWriteRows).ok();
}

}  // namespace

Connection& ConcurrentTransaction::connection() const { return session_.connection(); }

TransactionCoordinator& ConcurrentTransaction::coordinator() const {
  return session_.executor().coordinator();
}

// A request that brings its COMMIT along holds the lock over no round trip, and so never fails.
bool ConcurrentTransaction::IsWanted(const RequestContext& context, Begin begin) {
  if (begin.is_exclusive || !CanReplay(context)) return false;
  if (begin.is_concurrent) return true;
  const auto commits = [](const Statement& statement) {
    return statement.is_script ? KindOfWhole(statement).after == StatementKind::kNone
                               : statement.kind.verb == Verb::kCommit;
  };
  const auto rest = std::span(context.request().statements).subspan(context.statement_index());
  return context.connection().settings().concurrent_transactions &&
         std::ranges::none_of(rest, commits);
}

void ConcurrentTransaction::BeginRecord(const RequestContext& context, std::string opener) {
  if (!CanReplay(context)) return;
  open_.mode = Mode::kDeferred;
  open_.record = TransactionRecord(std::move(opener), connection().writes());
}

TransactionId ConcurrentTransaction::Join() {
  if (open_.id == TransactionId(0)) {
    open_.commit_before = connection().file().last_commit();
    open_.id = coordinator().Join(is_concurrent());
  }
  return open_.id;
}

void ConcurrentTransaction::PublishInserts() {
  if (!session_.holds_write_lock() || !connection().changed_rows().has_inserted()) return;
  Join();
  const auto machines = coordinator().access();
  for (const auto& [table, id] : connection().changed_rows().TakeInserted()) {
    machines->ids.NoteInserted(table, id);
  }
}

void ConcurrentTransaction::End() {
  ChangedRows& changed = connection().changed_rows();
  const bool has_joined = open_.id != TransactionId(0);
  if (!has_joined && !is_recorded() && !open_.may_yield) return;
  const Lsn commit = connection().file().last_commit();
  if (has_joined && commit != open_.commit_before) {
    const auto machines = coordinator().access();
    machines->locks.NoteCommit(changed.keys(), commit);
    machines->locks.NoteCommit(open_.claimed, commit);
    if (open_.kind.has_value()) machines->policy.NoteCommit(*open_.kind);
  }
  if (has_joined) coordinator().Leave(open_.id);
  changed.Clear();
  connection().volume_file()->SetWritesPrivately(false);
  open_ = Open();
}

// From here on the transaction is recorded under the write lock, so that it can yield.
bool ConcurrentTransaction::KeepWriteLock(RequestContext& context) {
  const bool has_yielded = std::exchange(open_.has_yielded, false);
  if ((has_yielded || IsBehind()) && !CatchUp(context)) return false;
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
  return true;
}

void ConcurrentTransaction::BecomeConcurrent(Begin begin) {
  open_.mode = Mode::kConcurrent;
  open_.has_budget = !begin.is_concurrent;
  Join();
  connection().volume_file()->SetWritesPrivately(true);
  connection().changed_rows().Watch(ChangedRows::Detail::kAll);
  session_.executor().contention().Count(&ContentionWatch::Totals::concurrent);
}

Task<bool> ConcurrentTransaction::PrepareStatement(RequestContext& context,
                                                   const Statement& statement) {
  TransactionRecord& record = open_.record;
  const Verb verb = statement.kind.verb;
  if (verb == Verb::kRollback || verb == Verb::kEmpty) co_return true;
  if (!is_concurrent()) {
    // A replay would not restore these. A definition takes the lock and catches up first.
    const bool outlasts_rollback =
        statement.kind.may_change &&
        (verb == Verb::kPragma || verb == Verb::kAttach || verb == Verb::kDetach);
    if (outlasts_rollback || (open_.may_yield && !IsReplayable(statement.kind))) {
      record.Abandon();
    }
    co_return true;
  }
  if (verb == Verb::kCommit) {
    // A transaction that wrote nothing takes effect at its snapshot.
    if (!connection().in_write_transaction()) co_return true;
    bool ok = co_await LockChangedRows(context);
    if (ok) ok = co_await Escalate(context);
    if (!ok) FailCommit(context);
    co_return ok;
  }
  // The snapshot is the newest state, durable or not. An older one would only cause conflicts.
  if (!session_.snapshot().has_value()) {
    session_.ReadNewestState();
  }
  const bool needs_write_lock = NeedsWriteLock(statement);
  if (needs_write_lock)
    session_.executor().contention().Count(&ContentionWatch::Totals::escalations);
  Task<bool> prepared = needs_write_lock ? Escalate(context) : LockRowsOf(context, statement);
  const bool may_run = co_await prepared;
  co_return may_run;
}

bool ConcurrentTransaction::NeedsWriteLock(const Statement& statement) {
  const bool is_first = !open_.kind.has_value() && !statement.kind.begins();
  if (is_first) {
    open_.kind = {RedactSql(statement.sql), Fingerprint(statement), open_.has_budget};
    if (coordinator().access()->policy.Start(*open_.kind, run::Now())) {
      return true;
    }
  }
  if (!IsReplayable(statement.kind)) return statement.kind.verb != Verb::kUnknown;
  const bool writes = open_.has_written || statement.kind.changes_rows();
  return writes && (!open_.record.is_complete() || open_.record.is_long() ||
                    !open_.record.HasRoomFor(statement) || connection().HasManyChangedPages());
}

// SQLite would keep the transaction open_. It could then hold the write lock while its client is
// idle, or be committed by the next BEGIN of a MySQL client.
void ConcurrentTransaction::FailCommit(RequestContext& context) {
  if (connection().in_transaction()) context.error()->message += "; the transaction is rolled back";
  session_.RollBack();
  session_.rules().Forget();
}

Task<bool> ConcurrentTransaction::Escalate(RequestContext& context, bool is_lost) {
  const bool has_lock = co_await PrepareToWrite(context);
  if (!has_lock) co_return false;
  if ((is_lost || IsBehind()) && !CatchUp(context)) co_return false;
  open_.mode = Mode::kPlain;
  open_.keeps_write_lock = true;
  open_.record.Abandon();
  PublishInserts();
  co_return true;
}

// The interrupted statement has shown nothing.
Task<Attempt::Next> ConcurrentTransaction::RunAgainUnderLock(RequestContext& context) {
  session_.executor().contention().Count(&ContentionWatch::Totals::escalations);
  const bool has_lock = co_await Escalate(context, /*is_lost=*/true);
  if (has_lock) co_return Attempt::Next::kRunAgain;
  session_.RollBack();
  if (!session_.rules().is_rolled_back())
    session_.rules().NoteFailedStatement(context.error()->message);
  co_return Attempt::Next::kFail;
}

Task<bool> ConcurrentTransaction::PrepareToChange(RequestContext& context, Attempt& attempt) {
  bool needs_write_lock = false;
  if (is_concurrent()) {
    if (!NameIds(context, attempt, &needs_write_lock)) co_return false;
    const bool is_dml = attempt.source != nullptr && attempt.source->kind.changes_rows();
    if (is_dml && !needs_write_lock) co_return true;
    session_.executor().contention().Count(&ContentionWatch::Totals::escalations);
  }
  Task<bool> locked = is_concurrent() ? Escalate(context) : PrepareToWrite(context);
  const bool has_lock = co_await locked;
  if (!has_lock || (is_recorded() && IsBehind() && !TryCatchUp(context))) co_return false;
  if (connection().volume_file() == nullptr || context.request().manages_users) co_return true;
  // Concurrent transactions must learn what this one changes, also those that begin before its end.
  if (!coordinator().has_concurrent()) {
    connection().changed_rows().Watch(connection().in_transaction()
                                          ? ChangedRows::Detail::kInserts
                                          : ChangedRows::Detail::kNothing);
    co_return true;
  }
  Join();
  connection().changed_rows().Watch(ChangedRows::Detail::kAll);
  co_return NameIds(context, attempt, &needs_write_lock);
}

bool ConcurrentTransaction::NameIds(RequestContext& context, Attempt& attempt,
                                    bool* needs_write_lock) {
  const Statement without_values;
  const Statement& source = attempt.source != nullptr ? *attempt.source : without_values;
  const std::string_view sql = attempt.source != nullptr ? std::string_view(source.sql)
                                                         : sqlite3_sql(attempt.prepared.get());
  const StatementKind& kind = attempt.source != nullptr ? source.kind : attempt.prepared.kind();
  if (kind.verb != Verb::kInsert) return true;
  const bool was_in_transaction = connection().in_transaction();
  InsertPlan plan;
  if (const int rc = connection().row_ids().Plan(sql, kind.target, &plan); rc != SQLITE_OK) {
    return context.FailStatement(rc, was_in_transaction);
  }
  *needs_write_lock = plan.kind == InsertPlan::kUnreservable;
  if (plan.kind != InsertPlan::kRewritten) return true;
  // The rewritten text may pass a limit of SQLite that the client's text does not.
  PreparedStatement with_ids;
  const int rc = connection().statements().Prepare(plan.sql, &with_ids, kind);
  if (!IsRepeatable(rc)) return context.FailStatement(rc, was_in_transaction);
  *needs_write_lock = rc != SQLITE_OK || !BindParameters(source, with_ids).ok();
  if (*needs_write_lock) return true;
  attempt.with_ids = std::move(with_ids);
  attempt.recorded.rewritten = std::move(plan.sql);
  attempt.recorded.ids = std::move(plan.ids);
  attempt.id_source = {.coordinator = &coordinator(),
                       .owner = Join(),
                       .has_write_lock = session_.holds_write_lock(),
                       .floor = plan.floor};
  return true;
}

void ConcurrentTransaction::BeginAttempt(Attempt& attempt) {
  if (attempt.with_ids.get() != nullptr) {
    connection().row_ids().Begin(&attempt.recorded.ids, attempt.id_source);
  }
  attempt.is_outside = !connection().in_transaction();
  if (attempt.is_outside && attempt.is_write && attempt.may_yield) YieldToRowLocks(attempt);
  if (!is_recorded() || attempt.source == nullptr) return;
  const Verb verb = attempt.prepared.kind().verb;
  if (verb == Verb::kCommit || verb == Verb::kRollback) return;
  open_.has_written |= attempt.is_write;
  if (!open_.record.HasRoomFor(*attempt.source)) open_.record.Abandon();
  if (!open_.record.is_complete()) return;
  attempt.recorded.statement = *attempt.source;
  attempt.recording.emplace(&connection(), &attempt.recorded, /*may_skip=*/!open_.has_written);
  if (is_concurrent() && attempt.is_write) {
    connection().changed_rows().Watch(ChangedRows::Detail::kAll);
    connection().LimitWork(TransactionRecord::kMaxTicks -
                           std::min(open_.record.ticks(), TransactionRecord::kMaxTicks));
  }
}

void ConcurrentTransaction::EndAttempt(const RequestContext& context, Attempt& attempt,
                                       bool stepped, int rc) {
  if (attempt.with_ids.get() != nullptr) connection().row_ids().End();
  if (attempt.is_write) {
    connection().changed_rows().ClearCommitVetoes();
    if (rc != SQLITE_CONSTRAINT_COMMITHOOK) PublishInserts();
  }
  Record(attempt, /*is_stopped=*/!stepped || !IsRepeatable(rc), rc);
  const bool keeps_lock = connection().in_write_transaction() && !open_.may_yield;
  if (open_.mode == Mode::kDeferred &&
      (keeps_lock || open_.record.ticks() > TransactionRecord::kMaxTicks)) {
    open_.mode = Mode::kPlain;
    open_.record.Abandon();
  }
  if (attempt.prepared.kind().begins() && attempt.is_outside && rc == SQLITE_OK &&
      !attempt.is_write) {
    BeginRecord(context, sqlite3_sql(attempt.prepared.get()));
  }
}

// A statement that was stopped before its first row has shown nothing, and SQLite has undone it.
void ConcurrentTransaction::Record(Attempt& attempt, bool is_stopped, int rc) {
  if (!attempt.recording.has_value()) return;
  const uint64_t rows = attempt.recording->rows();
  const uint64_t ticks = attempt.recording->ticks();
  attempt.recorded.digest =
      attempt.recording->Finish(attempt.running().get(), is_stopped ? SQLITE_OK : rc);
  attempt.recording.reset();
  if (is_stopped && rows == 0) return;
  if (is_stopped && attempt.is_write) return open_.record.Abandon();
  if (is_stopped) attempt.recorded.max_rows = rows;
  open_.record.Add(std::move(attempt.recorded), ticks);
}

// "No such table" tells of the schema.
void ConcurrentTransaction::RecordFailureToPrepare(const Statement& statement, int rc) {
  TransactionRecord& record = open_.record;
  if (!record.is_complete() || rc != SQLITE_ERROR || !IsReplayable(statement.kind)) return;
  if (!record.HasRoomFor(statement)) return record.Abandon();
  RecordedStatement recorded{.statement = statement, .is_prepared = false};
  recorded.digest = RecordedRun(&connection(), &recorded, /*may_skip=*/false).Finish(nullptr, rc);
  record.Add(std::move(recorded), /*ticks=*/0);
}

}  // namespace sextant::sql

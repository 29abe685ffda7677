// The part of RequestRun that runs a transaction without the write lock.
//
// Its statements are recorded. When it needs the lock, at COMMIT or before, it catches up with the
// commits since its snapshot (request_catch_up.cc), and goes on as a plain transaction.
#include <algorithm>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/request_run.h"
#include "sql/text/redact.h"

namespace sextant::sql {
namespace {

using Mode = OpenTransaction::Mode;

// Whether a ROLLBACK undoes all that the statement does, and a replay repeats it cheaply.
bool IsReplayable(StatementKind kind) {
  return !kind.may_change || kind.changes_rows() || kind.verb == Verb::kRelease;
}

}  // namespace

bool RequestRun::CanReplay() const {
  return connection().volume_file() != nullptr && !options_.is_read_only && !is_in_past_ &&
         !request_.is_atomic && !request_.manages_users && !sink_->is_one_shot() &&
         auth::CheckMay(request_.role, auth::Permission::kWriteRows).ok();
}

// A request that brings its COMMIT along holds the lock over no round trip, and so never fails.
bool RequestRun::WantsConcurrent(Begin begin) const {
  if (begin.is_exclusive || !CanReplay()) return false;
  if (begin.is_concurrent) return true;
  const auto commits = [](const Statement& statement) {
    return statement.is_script ? ClassifyScript(statement.sql).after == StatementKind::kNone
                               : statement.kind.verb == Verb::kCommit;
  };
  return connection().settings().concurrent_transactions &&
         std::ranges::none_of(std::span(request_.statements).subspan(statement_index_), commits);
}

void RequestRun::BecomeConcurrent(Begin begin) {
  transaction().mode = Mode::kConcurrent;
  transaction().has_budget = !begin.is_concurrent;
  session_.Join();
  connection().volume_file()->SetWritesPrivately(true);
  connection().changed_rows().Watch(ChangedRows::Detail::kAll);
  session_.executor().contention().Count(&ContentionWatch::Totals::concurrent);
}

Task<bool> RequestRun::PrepareRecorded(const Statement& statement) {
  TransactionRecord& record = transaction().record;
  const Verb verb = statement.kind.verb;
  if (verb == Verb::kRollback || verb == Verb::kEmpty) co_return true;
  if (!is_concurrent()) {
    // A replay would not restore these. A definition takes the lock and catches up first.
    const bool outlasts_rollback =
        statement.kind.may_change &&
        (verb == Verb::kPragma || verb == Verb::kAttach || verb == Verb::kDetach);
    if (outlasts_rollback || (transaction().may_yield && !IsReplayable(statement.kind))) {
      record.Abandon();
    }
    co_return true;
  }
  if (verb == Verb::kCommit) {
    const bool may_commit = co_await PrepareCommit();
    co_return may_commit;
  }
  // The snapshot is the newest state, durable or not. An older one would only cause conflicts.
  SessionFile& file = connection().file();
  if (!session_.snapshot().has_value()) {
    file.SetPosition(std::max(file.position(), session_.executor().engine().head()));
  }
  const bool needs_write_lock = NeedsWriteLock(statement);
  if (needs_write_lock)
    session_.executor().contention().Count(&ContentionWatch::Totals::escalations);
  Task<bool> prepared = needs_write_lock ? Escalate() : LockRowsOf(statement);
  const bool may_run = co_await prepared;
  co_return may_run;
}

bool RequestRun::NeedsWriteLock(const Statement& statement) {
  OpenTransaction& open = transaction();
  const bool is_first = !open.kind.has_value() && !statement.kind.begins();
  if (is_first) {
    open.kind = {RedactSql(statement.sql), Fingerprint(statement), open.has_budget};
    if (session_.executor().coordinator().access()->policy.Start(*open.kind, run::Now())) {
      return true;
    }
  }
  if (!IsReplayable(statement.kind)) return statement.kind.verb != Verb::kUnknown;
  const bool writes = open.has_written || statement.kind.changes_rows();
  return writes && (!open.record.is_complete() || open.record.is_long() ||
                    !open.record.HasRoomFor(statement) || connection().HasManyChangedPages());
}

// A transaction that wrote nothing takes effect at its snapshot.
Task<bool> RequestRun::PrepareCommit() {
  if (!connection().in_write_transaction()) co_return true;
  bool ok = co_await LockChangedRows();
  if (ok) ok = co_await Escalate();
  if (!ok) FailCommit();
  co_return ok;
}

// SQLite would keep the transaction open. It could then hold the write lock while its client is
// idle, or be committed by the next BEGIN of a MySQL client.
void RequestRun::FailCommit() {
  if (connection().in_transaction()) error_->message += "; the transaction is rolled back";
  session_.RollBack();
  session_.ForgetRolledBack();
}

Task<bool> RequestRun::Escalate(bool is_lost) {
  const bool has_lock = co_await PrepareToWrite();
  if (!has_lock) co_return false;
  if ((is_lost || IsBehind()) && !CatchUp()) co_return false;
  OpenTransaction& open = transaction();
  open.mode = Mode::kPlain;
  open.keeps_write_lock = true;
  open.record.Abandon();
  session_.PublishInserts();
  co_return true;
}

// The interrupted statement has shown nothing.
Task<RequestRun::Next> RequestRun::RunAgainUnderLock() {
  session_.executor().contention().Count(&ContentionWatch::Totals::escalations);
  const bool has_lock = co_await Escalate(/*is_lost=*/true);
  if (has_lock) co_return Next::kRunAgain;
  session_.RollBack();
  if (!session_.why_rolled_back().has_value()) {
    session_.SetRolledBack(
        Text("was rolled back because a statement failed (", error_->message, ")"));
  }
  co_return Next::kFail;
}

Task<bool> RequestRun::PrepareToChange(Attempt& attempt) {
  bool needs_write_lock = false;
  if (is_concurrent()) {
    if (!NameIds(attempt, &needs_write_lock)) co_return false;
    const bool is_dml = attempt.source != nullptr && attempt.source->kind.changes_rows();
    if (is_dml && !needs_write_lock) co_return true;
    session_.executor().contention().Count(&ContentionWatch::Totals::escalations);
  }
  Task<bool> locked = is_concurrent() ? Escalate() : PrepareToWrite();
  const bool has_lock = co_await locked;
  if (!has_lock || (is_recorded() && IsBehind() && !TryCatchUp())) co_return false;
  if (connection().volume_file() == nullptr || request_.manages_users) co_return true;
  // Concurrent transactions must learn what this one changes, also those that begin before its end.
  if (!session_.executor().coordinator().has_concurrent()) {
    connection().changed_rows().Watch(connection().in_transaction()
                                          ? ChangedRows::Detail::kInserts
                                          : ChangedRows::Detail::kNothing);
    co_return true;
  }
  session_.Join();
  connection().changed_rows().Watch(ChangedRows::Detail::kAll);
  co_return NameIds(attempt, &needs_write_lock);
}

bool RequestRun::NameIds(Attempt& attempt, bool* needs_write_lock) {
  const Statement without_values;
  const Statement& source = attempt.source != nullptr ? *attempt.source : without_values;
  const std::string_view sql = attempt.source != nullptr ? std::string_view(source.sql)
                                                         : sqlite3_sql(attempt.prepared.get());
  if (Classify(sql).verb != Verb::kInsert) return true;
  const bool was_in_transaction = connection().in_transaction();
  InsertPlan plan;
  if (const int rc = connection().row_ids().Plan(sql, &plan); rc != SQLITE_OK) {
    return FailOwnQuery(rc, was_in_transaction);
  }
  *needs_write_lock = plan.kind == InsertPlan::kUnreservable;
  if (plan.kind != InsertPlan::kRewritten) return true;
  // The rewritten text may pass a limit of SQLite that the client's text does not.
  PreparedStatement with_ids;
  const int rc = connection().statements().Prepare(plan.sql, &with_ids);
  if (!IsRepeatable(rc)) return FailOwnQuery(rc, was_in_transaction);
  *needs_write_lock = rc != SQLITE_OK || !BindParameters(source, with_ids).ok();
  if (*needs_write_lock) return true;
  attempt.with_ids = std::move(with_ids);
  attempt.recorded.rewritten = std::move(plan.sql);
  attempt.recorded.ids = std::move(plan.ids);
  attempt.id_source = {.coordinator = &session_.executor().coordinator(),
                       .owner = session_.Join(),
                       .has_write_lock = session_.holds_write_lock(),
                       .floor = plan.floor};
  return true;
}

void RequestRun::BeginAttempt(Attempt& attempt) {
  if (attempt.with_ids.get() != nullptr) {
    connection().row_ids().Begin(&attempt.recorded.ids, attempt.id_source);
  }
  attempt.is_outside = !connection().in_transaction();
  if (attempt.is_outside && attempt.is_write && attempt.may_yield) YieldToRowLocks(attempt);
  if (attempt.is_write && ExpectedVersion() != 0) {
    connection().changed_rows().AddCommitVeto(
        [&guard = connection().shard_guard()] { return guard.objects(); });
  }
  OpenTransaction& open = transaction();
  if (!is_recorded() || attempt.source == nullptr) return;
  const Control control = attempt.prepared.control();
  if (control == Control::kCommit || control == Control::kRollback) return;
  open.has_written |= attempt.is_write;
  if (!open.record.HasRoomFor(*attempt.source)) open.record.Abandon();
  if (!open.record.is_complete()) return;
  attempt.recorded.statement = *attempt.source;
  attempt.recording.emplace(&connection(), &attempt.recorded, /*may_skip=*/!open.has_written);
  if (is_concurrent() && attempt.is_write) {
    connection().changed_rows().Watch(ChangedRows::Detail::kAll);
    connection().LimitWork(TransactionRecord::kMaxTicks -
                           std::min(open.record.ticks(), TransactionRecord::kMaxTicks));
  }
}

void RequestRun::EndAttempt(Attempt& attempt, bool stepped, int rc) {
  if (attempt.with_ids.get() != nullptr) connection().row_ids().End();
  OpenTransaction& open = transaction();
  if (attempt.is_write) {
    connection().changed_rows().ClearCommitVetoes();
    if (rc != SQLITE_CONSTRAINT_COMMITHOOK) session_.PublishInserts();
  }
  Record(attempt, /*is_stopped=*/!stepped || !IsRepeatable(rc), rc);
  const bool keeps_lock = connection().in_write_transaction() && !open.may_yield;
  if (open.mode == Mode::kDeferred &&
      (keeps_lock || open.record.ticks() > TransactionRecord::kMaxTicks)) {
    open.mode = Mode::kPlain;
    open.record.Abandon();
  }
  const Control control = attempt.prepared.control();
  const bool may_open = control == Control::kBegin || control == Control::kSavepoint;
  if (may_open && attempt.is_outside && rc == SQLITE_OK && !attempt.is_write && CanReplay()) {
    open.mode = Mode::kDeferred;
    open.record = TransactionRecord(sqlite3_sql(attempt.prepared.get()), connection().writes());
  }
}

// A statement that was stopped before its first row has shown nothing, and SQLite has undone it.
void RequestRun::Record(Attempt& attempt, bool is_stopped, int rc) {
  if (!attempt.recording.has_value()) return;
  const uint64_t rows = attempt.recording->rows();
  const uint64_t ticks = attempt.recording->ticks();
  attempt.recorded.digest =
      attempt.recording->Finish(attempt.running().get(), is_stopped ? SQLITE_OK : rc);
  attempt.recording.reset();
  if (is_stopped && rows == 0) return;
  if (is_stopped && attempt.is_write) return transaction().record.Abandon();
  if (is_stopped) attempt.recorded.max_rows = rows;
  transaction().record.Add(std::move(attempt.recorded), ticks);
}

// "No such table" tells of the schema.
void RequestRun::RecordFailureToPrepare(const Statement& statement, int rc) {
  TransactionRecord& record = transaction().record;
  if (!record.is_complete() || rc != SQLITE_ERROR || !IsReplayable(statement.kind)) return;
  if (!record.HasRoomFor(statement)) return record.Abandon();
  RecordedStatement recorded{.statement = statement, .is_prepared = false};
  recorded.digest = RecordedRun(&connection(), &recorded, /*may_skip=*/false).Finish(nullptr, rc);
  record.Add(std::move(recorded), /*ticks=*/0);
}

}  // namespace sextant::sql

// The part of ConcurrentTransaction that records its statements, and decides how a replay repeats
// each of them.
#include <span>
#include <utility>

#include "common/base/check.h"
#include "compute-node/sql/concurrent/concurrent_transaction.h"
#include "compute-node/sql/request_context.h"
#include "compute-node/sql/sql_error.h"

namespace sextant::sql {
namespace {

// SQLite counts such violations, and the count is only right if the statements run again.
bool ViolatesDeferredKey(const Connection& connection) {
  int violations = 0, highest = 0;
  sqlite3_db_status(connection.db(), SQLITE_DBSTATUS_DEFERRED_FKS, &violations, &highest, 0);
  return violations != 0;
}

// Whether something other than the data ended the attempt, such as a timeout or its client.
bool WasStopped(bool stepped, int rc) { return !stepped || !IsRepeatable(rc); }

// The statement is below SERIALIZABLE, and has images if it writes. At READ COMMITTED a statement
// promises only its own rows. At REPEATABLE READ it also promises that its range has no other row.
RecordedStatement::Rerun RerunOf(const Attempt& attempt, Isolation isolation) {
  const LockPlan& plan = attempt.recorded.locks;
  const bool has_found = attempt.is_write ? attempt.has_changed : !plan.chosen.empty();
  const bool promises_range =
      isolation == Isolation::kRepeatableRead && !(attempt.is_by_key && has_found);
  if (!plan.names_all_rows || promises_range) return RecordedStatement::kAtCommit;
  return !plan.clauses.empty() && has_found ? RecordedStatement::kAfterDefinition
                                            : RecordedStatement::kNever;
}

}  // namespace

bool ConcurrentTransaction::MayRecord(const Attempt& attempt) const {
  const Verb verb = attempt.prepared.kind().verb;
  const bool ends_transaction = verb == Verb::kCommit || verb == Verb::kRollback;
  return is_recorded() && attempt.source != nullptr && !ends_transaction;
}

void ConcurrentTransaction::BeginAttempt(Attempt& attempt) {
  RowWatch& watch = connection().row_watch();
  attempt.is_outside = !connection().in_transaction();
  if (attempt.rewritten.get() != nullptr)
    connection().row_ids().Begin(&attempt.recorded.ids, attempt.id_source);
  if (attempt.takes_locks) {
    if (attempt.is_write && attempt.recorded.locks.is_exact && !ViolatesDeferredKey(connection()))
      attempt.capture.emplace(&connection(), open_.record.room_for_images());
    const auto try_lock = [this](std::span<const LockRequest> requests) {
      locks().TakeFree(&requests);
      return requests.empty();
    };
    watch.Begin(*attempt.source, &attempt.recorded.locks, try_lock,
                attempt.capture.has_value() ? &*attempt.capture : nullptr);
    const bool runs_once = session_.holds_write_lock() && !is_of_router() && !attempt.is_outside;
    attempt.withholds_rows =
        attempt.after != Rerun::kDroppedRows && !runs_once && !IsAutocommitWrite(attempt);
  } else if (attempt.is_write) {
    watch.NoteUnwatchedWrite(attempt.prepared.kind());
  }
  // The rows of a write outside a transaction are known only when SQLite commits it. The commit
  // hook therefore takes the locks, and turns the commit into a rollback if one is held.
  if (attempt.takes_locks && IsAutocommitWrite(attempt)) {
    watch.AddCommitVeto([this, &watch] {
      wanted_ = watch.TakeRequests(/*with_ids_of_triggers=*/true);
      std::span<const LockRequest> requests = wanted_;
      locks().TakeFree(&requests);
      if (requests.empty()) wanted_.clear();
      return !wanted_.empty();
    });
  }
  if (!MayRecord(attempt)) return;
  if (attempt.is_write) open_.record.NoteWrite();
  if (IsUncheckedRead(*attempt.source)) {
    if (!IsDormantRead(*attempt.source)) return;
  } else if (!open_.record.HasRoomFor(*attempt.source)) {
    return open_.record.Abandon();
  }
  if (attempt.withholds_rows && EscalatesAtSpill(*attempt.source))
    connection().StopAtSpill(&attempt.is_stopped_at_spill);
  attempt.recorded.statement = *attempt.source;
  attempt.recording.emplace(&connection(), &attempt.recorded,
                            /*may_skip=*/!open_.record.has_written());
}

void ConcurrentTransaction::EndAttempt(Attempt& attempt, bool stepped, int rc) {
  connection().StopAtSpill(nullptr);
  if (attempt.rewritten.get() != nullptr) connection().row_ids().End();
  if (attempt.takes_locks) attempt.recorded.written = connection().row_watch().End();
  connection().row_watch().ClearCommitVetoes();
  connection().row_ids().SettleBlocks(attempt.ids_of_triggers, session_.executor().coordinator());
  if (attempt.is_write && rc != SQLITE_CONSTRAINT_COMMITHOOK) PublishInserts();
  if (!attempt.recording.has_value()) return;
  const bool is_stopped = WasStopped(stepped, rc);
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
  if (!MayRecord(attempt)) return;
  open_.record.SetWrites(connection().writes());
  if (rc == SQLITE_OK) connection().row_watch().NoteSavepoint(*attempt.source);
  if (rc != SQLITE_OK && attempt.takes_locks && !attempt.has_changed)
    connection().row_watch().NoteUndone();
  const Isolation isolation = IsolationOf(*attempt.source);
  RecordedStatement& recorded = attempt.recorded;
  const bool is_stopped = WasStopped(stepped, rc);
  if (IsUncheckedRead(*attempt.source)) {
    const bool has_read = sqlite3_txn_state(connection().db(), "main") != SQLITE_TXN_NONE;
    if (isolation == Isolation::kRepeatableRead && has_read && !open_.read_snapshot.has_value()) {
      open_.read_snapshot.emplace(&session_, open_.is_routed ? &open_.record : nullptr);
    }
    if (IsDormantRead(*attempt.source) && recorded.max_rows > 0)
      open_.record.AddDormant(std::move(recorded));
    return;
  }
  // SQLite has undone a statement that was stopped before its first row. Below SERIALIZABLE, a
  // replay need not repeat an error.
  const bool has_shown_nothing = is_stopped && recorded.max_rows == 0;
  const bool has_only_failed = rc != SQLITE_OK && !attempt.has_changed;
  const bool is_unchecked =
      has_shown_nothing || (has_only_failed && isolation != Isolation::kSerializable);
  if (is_unchecked) attempt.capture.reset();
  if (!is_unchecked && is_stopped && attempt.is_write) open_.record.Abandon();
  if (recorded.locks.is_exact && !attempt.is_write && rc == SQLITE_OK) {
    recorded.rerun = RerunOf(attempt, ChosenIsolation(*attempt.source));
    recorded.locks.keeps_chosen &= recorded.rerun == RecordedStatement::kAfterDefinition;
  }
  const bool runs_again = !is_unchecked && recorded.rerun != RecordedStatement::kNever;
  const bool awaits_images = attempt.capture.has_value();  // KeepRows records such a write.
  if (runs_again && !awaits_images && open_.record.is_complete())
    open_.record.Add(std::move(recorded));
  // A deferred transaction that has written keeps the write lock, unless its router yields.
  const bool stays_newest = connection().in_write_transaction() && !is_of_router();
  if (!is_concurrent() && (stays_newest || !open_.record.AreReadsQuick()))
    Enter(Event::kDropRecord);
}

// A write without images runs again in every replay, and must write the same rows.
bool ConcurrentTransaction::KeepRows(RequestContext& context, Attempt& attempt, int rc) {
  if (!attempt.capture.has_value() || !open_.record.is_complete()) return true;
  RecordedStatement& recorded = attempt.recorded;
  SEXTANT_CHECK(attempt.is_write && recorded.locks.is_exact) << "only an exact write has images";
  if (ViolatesDeferredKey(connection())) attempt.capture->GiveUp();
  if (const int read = attempt.capture->Finish(rc != SQLITE_OK, &recorded.images);
      read != SQLITE_OK) {
    return FailReplay(context, {.sqlite_code = read});
  }
  if (recorded.images.has_value()) {
    recorded.rerun = rc == SQLITE_OK ? RerunOf(attempt, ChosenIsolation(*attempt.source))
                                     : RecordedStatement::kNever;
    if (recorded.rerun == RecordedStatement::kNever && recorded.images->rows.empty()) {
      connection().row_watch().NoteUndone();
      return true;
    }
  }
  open_.record.Add(std::move(recorded));
  return true;
}

// An error such as "no such table" shows the client a part of the schema, so a replay checks it.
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

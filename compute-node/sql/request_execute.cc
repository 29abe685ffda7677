// RequestRun's way through one statement: prepare, step, and again where that may help.
#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/large_vacuum.h"
#include "compute-node/sql/request_run.h"
#include "compute-node/sql/sql_error.h"

namespace sextant::sql {
namespace {

// A read that took less may run on the thread that brings it.
constexpr absl::Duration kQuick = absl::Microseconds(50);

// How often a single statement gives way to the holders of row locks.
constexpr int kMaxYields = 3;
constexpr char kScriptHasNul[] = "the script contains a NUL byte";

Error Invalid(std::string message) {
  return ErrorFromStatus(absl::InvalidArgumentError(message), /*is_retriable=*/false);
}

// Whether it would begin or end the transaction that an atomic request is. Savepoints never do.
bool IsOutermost(Control control) {
  return control == Control::kBegin || control == Control::kCommit || control == Control::kRollback;
}

}  // namespace

Task<bool> RequestRun::RunStatement(const Statement& statement) {
  if (statement.is_script) {
    const bool ran = co_await RunScript(statement);
    co_return ran;
  }
  if (!has_reached_min_lsn_) {
    const bool has_reached = co_await AwaitMinLsn(statement.kind);
    if (!has_reached) co_return false;
  }
  if (!RefreshSettings(statement.kind)) co_return false;
  std::string_view text = statement.sql;
  const std::optional<Begin> begin =
      statement.kind.verb == Verb::kBegin ? TakeBegin(&text) : std::nullopt;
  if (begin.has_value() && IsBlankSql(text) && !statement.is_only_described) {
    results_.BeginStatement();
    const bool has_begun = co_await RunBegin(*begin, Shown::kYes);
    co_return has_begun;
  }
  if (session_.addressed_to().has_value() && statement.step != nullptr) {
    const bool has_run = co_await RunStep(statement);
    co_return has_run;
  }
  if (statement.lock_call != nullptr) {
    const bool has_run = co_await RunLockCall(*statement.lock_call);
    co_return has_run;
  }
  if (statement.kind.verb == Verb::kPragma) {
    const std::optional<TimeLimitPragma> pragma = TakeTimeLimitPragma(&text);
    if (pragma.has_value() && IsBlankSql(text)) {
      results_.BeginStatement();
      const bool has_run = co_await RunTimeLimitPragma(*pragma, statement.is_only_described);
      co_return has_run;
    }
  }
  if (statement.kind.verb == Verb::kAlter) {
    const std::optional<std::string_view> assignments = TakeAlterDatabase(&text);
    if (assignments.has_value() && IsBlankSql(text)) {
      results_.BeginStatement();
      if (statement.is_only_described) co_return true;
      const bool has_run = co_await RunAlterDatabase(*assignments);
      co_return has_run;
    }
  }
  if (is_recorded() && !statement.is_only_described) {
    const bool may_run = co_await PrepareRecorded(statement);
    if (!may_run) co_return false;
  }
  std::optional<schema::Change> change = schema::Change::Of(statement);
  if (change.has_value()) {
    const bool has_run = co_await RunChange(&*change, statement);
    co_return has_run;
  }
  PreparedStatement prepared;
  const int rc = connection().statements().Prepare(statement.sql, &prepared);
  if (rc == SQLITE_MISUSE) {
    co_return Fail(
        Invalid("more than one statement in a text: send them one by one, or set script"));
  }
  if (rc != SQLITE_OK) {
    RecordFailureToPrepare(statement, rc);
    co_return FailToPrepare(rc);
  }
  results_.BeginStatement();
  results_.SetNamesTables(statement.mysql.has_value());
  if (prepared.get() == nullptr) co_return true;  // comments only
  if (statement.is_only_described) {
    results_.Describe(prepared);
    shows_data_ = true;  // the schema is data too
    co_return true;
  }
  if (const absl::Status bound = BindParameters(statement, prepared); !bound.ok()) {
    co_return Fail(ErrorFromStatus(bound, /*is_retriable=*/false));
  }
  const bool ok = co_await Execute(prepared, Shown::kYes, &statement);
  if (!ok && statement.kind.verb == Verb::kCommit && transaction().keeps_write_lock) FailCommit();
  co_return ok;
}

Task<bool> RequestRun::RunScript(const Statement& statement) {
  if (!statement.parameters.empty() || !statement.named_parameters.empty()) {
    co_return Fail(Invalid("a script takes no parameters: send its statements one by one"));
  }
  std::string_view rest = statement.sql;
  for (SkipToStatement(&rest); !rest.empty(); SkipToStatement(&rest)) {
    const StatementKind kind = Classify(rest);
    if (is_recorded() || kind.verb == Verb::kAlter) {  // these need the statement's own text
      Statement one{.sql = std::string(TakeStatement(&rest)), .kind = kind};
      if (one.sql.find('\0') != std::string::npos) co_return Fail(Invalid(kScriptHasNul));
      one.is_for_update = kind.verb == Verb::kSelect && TakeForUpdate(&one.sql);
      const bool has_run = co_await RunStatement(one);
      if (!has_run) co_return false;
      continue;
    }
    if (!has_reached_min_lsn_) {
      const bool has_reached = co_await AwaitMinLsn(kind);
      if (!has_reached) co_return false;
    }
    if (!RefreshSettings(kind)) co_return false;
    results_.BeginStatement();
    if (const std::optional<Begin> begin = TakeBegin(&rest); begin.has_value()) {
      const bool has_begun = co_await RunBegin(*begin, Shown::kYes);
      if (!has_begun) co_return false;
      continue;
    }
    if (const auto pragma = TakeTimeLimitPragma(&rest); pragma.has_value()) {
      const bool has_run = co_await RunTimeLimitPragma(*pragma, /*is_only_described=*/false);
      if (!has_run) co_return false;
      continue;
    }
    PreparedStatement prepared;
    const int rc = connection().statements().PrepareNext(&rest, &prepared);
    if (rc != SQLITE_OK) co_return FailToPrepare(rc);
    if (prepared.get() == nullptr) co_return Fail(Invalid(kScriptHasNul));
    if (const absl::Status bound = BindParameters(statement, prepared); !bound.ok()) {
      co_return Fail(ErrorFromStatus(bound, /*is_retriable=*/false));
    }
    const bool ok = co_await Execute(prepared, Shown::kYes);
    if (!ok) co_return false;
  }
  co_return true;
}

// A plain BEGIN writes: a transaction that reads first and takes the lock later would find its
// snapshot outdated more often than not.
Task<bool> RequestRun::RunBegin(Begin begin, Shown shown) {
  const bool is_read_only = begin.is_read_only || is_in_past_;
  const bool wants_concurrent = !is_read_only && WantsConcurrent(begin);
  const bool is_deferred = begin.is_deferred || wants_concurrent || is_read_only ||
                           options_.is_read_only ||
                           !auth::CheckMay(request_.role, auth::Permission::kWriteRows).ok();
  const bool ok = co_await RunControl(is_deferred ? "BEGIN" : "BEGIN IMMEDIATE", shown);
  if (ok) session_.SetReadOnly(is_read_only);
  if (ok && is_read_only) session_.EndTransaction();  // nothing needs to be recorded
  if (ok && wants_concurrent) BecomeConcurrent(begin);
  if (!ok && shown == Shown::kYes) NoteNotBegun();
  co_return ok;
}

Task<bool> RequestRun::RunControl(const char* sql, Shown shown) {
  PreparedStatement prepared;
  if (const int rc = connection().statements().Prepare(sql, &prepared); rc != SQLITE_OK) {
    co_return FailWithSqlite(rc);
  }
  const bool ok = co_await Execute(prepared, shown);
  co_return ok;
}

bool RequestRun::RefusesUser(auth::Permission deed) {
  const absl::Status may = auth::CheckMay(request_.role, deed);
  return !may.ok() && !Fail(ErrorFromStatus(may, /*is_retriable=*/false));
}

bool RequestRun::RefusesWriting() {
  if (RefusesUser(auth::Permission::kWriteRows)) return true;
  if (is_in_past_ || session_.is_in_past())
    return !Fail(Invalid("the past cannot be written: leave as_of out"));
  if (options_.is_read_only) return !Fail(NotTheWriter());
  if (!session_.is_read_only()) return false;
  return !Fail(Invalid("this transaction was begun READ ONLY: end it, then write"));
}

Error RequestRun::NotTheWriter() const {
  Error error{.code = absl::StatusCode::kFailedPrecondition, .is_nothing_done = true};
  if (options_.find_writer) error.writer = options_.find_writer();
  error.message =
      error.writer.has_value()
          ? Text("this node only reads: the writer is ", error.writer->node, " (",
                 error.writer->address, "), write there")
          : std::string("this node only reads, and knows of no writer now: ask the others");
  return error;
}

bool RequestRun::IsWrite(sqlite3_stmt* stmt) const {
  if (sqlite3_stmt_isexplain(stmt) != 0) return false;
  return sqlite3_stmt_readonly(stmt) == 0;
}

// Rows of a write that commits by itself must not leave before the commit is durable, and a write
// that is tried again must not have shown rows.
bool RequestRun::CanSendNow(sqlite3_stmt* stmt) const {
  if (sink_->is_one_shot() || is_atomic_write_) return false;
  if (sqlite3_stmt_readonly(stmt) != 0) return true;
  return connection().in_transaction() && !connection().file().is_statement_alone();
}

Task<bool> RequestRun::Execute(PreparedStatement& statement, Shown shown, const Statement* source) {
  sqlite3_stmt* const stmt = statement.get();
  if (request_.is_atomic && shown == Shown::kYes && IsOutermost(statement.control())) {
    co_return Fail(
        Invalid("an atomic request is one transaction, and none of it took effect: leave BEGIN, "
                "COMMIT and ROLLBACK out of it"));
  }
  if (shown == Shown::kYes) {
    const std::optional<bool> answer = AnswerRolledBack(statement);
    if (answer.has_value()) co_return *answer;
  }
  const bool is_stopped = statement.control() != Control::kRollback && !session_.why_stopped().ok();
  if (is_stopped) co_return FailCancelled();
  backoff_.Reset();
  connection().file().TakeError().IgnoreError();  // of an earlier statement
  if (IsWrite(stmt) && (RefusesWriting() || RefusesDecisionsTable(sqlite3_sql(stmt))))
    co_return false;
  // Statements that are each too small to be stopped add up in a transaction or a temporary table.
  const bool adds_up =
      IsWrite(stmt) && (connection().in_transaction() || connection().is_tainted());
  if (adds_up && !connection().HasMemory()) co_return FailWithSqlite(SQLITE_NOMEM);
  session_.NoteStatement(sqlite3_sql(stmt));
  const bool is_write = IsWrite(stmt);
  const Instant asked = is_write ? run::Now() : Instant();  // it may wait for others that write
  for (int attempts = 0;; ++attempts) {
    Attempt attempt{.prepared = statement,
                    .source = source,
                    .is_write = is_write,
                    .may_yield = attempts < kMaxYields};
    const Next next = co_await RunOnce(attempt, shown, asked);
    if (next != Next::kRunAgain) co_return next == Next::kDone;
    if (shown == Shown::kYes) results_.RestartStatement();
  }
}

Task<RequestRun::Next> RequestRun::RunOnce(Attempt& attempt, Shown shown, Instant asked) {
  if (attempt.is_write) {
    const bool may_write = co_await PrepareToChange(attempt);
    if (!may_write || !CheckVersionForWrite()) co_return Next::kFail;
    if (attempt.source != nullptr && !CheckTranslation(*attempt.source)) co_return Next::kFail;
    if (IsLargeVacuum(connection(), sqlite3_sql(attempt.prepared.get()))) {
      co_return RunLargeVacuum(attempt, shown, asked) ? Next::kDone : Next::kFail;
    }
  }
  sqlite3_stmt* const stmt = attempt.running().get();
  const Control control = attempt.prepared.control();
  const bool was_in_transaction = connection().in_transaction();
  connection().file().SetPatience(wait_left_);
  absl::Status refused = connection().file().BeginStatement(stmt);
  if (!refused.ok()) {
    session_.ReleaseWriteLockIfDone();
    Fail(ErrorFromStatus(refused, /*is_retriable=*/false));
    co_return Next::kFail;
  }
  if (attempt.is_write && control == Control::kNone) has_written_ = true;
  const int64_t changes_before = sqlite3_total_changes64(db());
  BeginAttempt(attempt);
  TakeReadTime();
  const Instant begin = run::Now();
  if (control == Control::kNone) session_.SetRunning(stmt, TimeLimit());
  const bool is_mysql = attempt.source != nullptr && attempt.source->mysql.has_value();
  if (is_mysql) connection().write_watch().Begin(stmt, *attempt.source->mysql);
  if (statement_index_ < request_.statements.size()) {  // also for the steps of a definition
    connection().shard_guard().Begin(request_.statements[statement_index_],
                                     /*may_sweep=*/request_.role == auth::Role::kAdmin);
  }
  const bool stepped = co_await StepToEnd(attempt);
  connection().shard_guard().End();
  session_.SetRunning(nullptr);
  int rc = sqlite3_reset(stmt);
  if (is_mysql) connection().write_watch().End();
  NoteTime(attempt, rc, /*is_done=*/stepped && rc == SQLITE_OK, asked, begin);
  connection().NoteRun(stmt);
  const bool is_too_large = connection().TakeIsOverWorkLimit();
  EndAttempt(attempt, stepped, is_too_large ? SQLITE_INTERRUPT : rc);
  if (attempt.is_write && stepped && RefusesByGuard()) co_return Next::kFail;
  if (is_too_large || rc == SQLITE_CONSTRAINT_COMMITHOOK) {
    Task<Next> again = is_too_large ? RunAgainUnderLock() : RunAgainWithRowLocks(attempt);
    const Next next = co_await again;
    co_return next;
  }
  refused = connection().file().EndStatement(stmt, /*is_abandoned=*/!stepped, &rc);
  const bool has_committed = NoteEffects(control, was_in_transaction, rc);
  session_.ReleaseWriteLockIfDone();
  session_.NoteSnapshot();
  if (stepped && !refused.ok()) Fail(ErrorFromStatus(refused, /*is_retriable=*/false));
  if (!stepped || !refused.ok()) co_return Next::kFail;
  if (rc == SQLITE_OK) {
    const bool has_changed = sqlite3_total_changes64(db()) != changes_before;
    if (shown == Shown::kYes) {
      results_.EndStatement(stmt, has_changed ? sqlite3_changes64(db()) : 0,
                            sqlite3_last_insert_rowid(db()), connection().TakeWarning());
      if (is_mysql) results_.SetReport(connection().write_watch().Report());
    }
    co_return Next::kDone;
  }
  if (!ShouldRunAgain(rc, stmt)) {
    const bool is_rolled_back =
        was_in_transaction && !connection().in_transaction() && control == Control::kNone;
    FailStatement(rc, has_committed, is_rolled_back);
    co_return Next::kFail;
  }
  const bool will_run_again = co_await PrepareToRunAgain();
  if (!will_run_again && !error_.has_value()) FailWithSqlite(rc);
  co_return will_run_again ? Next::kRunAgain : Next::kFail;
}

void RequestRun::NoteTime(Attempt& attempt, int rc, bool is_done, Instant asked, Instant begin) {
  if (HasMissed()) return;  // it runs again
  const Instant end = run::Now();
  PreparedStatement& statement = attempt.prepared;
  // A quick read waits for a few pages without a thread, so that time does not count.
  if (is_done && end - begin - TakeReadTime() >= kQuick) {
    statement.NoteSlow();
  } else {
    statement.SetQuick(is_done);
  }
  // The node itself reads its users again and again.
  if (options_.watch == nullptr || request_.manages_users || rc == SQLITE_BUSY) return;
  const bool has_read = is_done && !attempt.is_write && statement.control() == Control::kNone;
  options_.watch->Note(sqlite3_sql(statement.get()), end - (attempt.is_write ? asked : begin), end,
                       has_read);
}

// What a reply must wait for follows from what the connection did.
bool RequestRun::NoteEffects(Control control, bool was_in_transaction, int rc) {
  const Lsn commit = connection().file().last_commit();
  const bool has_committed = std::exchange(last_commit_, commit) != commit;
  if (has_committed && !first_commit_.has_value()) first_commit_ = statement_index_;
  if (!was_in_transaction && connection().in_transaction()) begun_at_ = statement_index_;
  // That a transaction has ended well says that all of it stands, what it read as well.
  const bool has_ended = was_in_transaction && !connection().in_transaction() && rc == SQLITE_OK &&
                         control != Control::kRollback;
  // What could not read shows nothing but what it gave before.
  const bool has_read = control == Control::kNone && (!IsFileFailure(rc) || results_.rows() > 0);
  shows_data_ |= has_committed || has_ended || has_read;
  return has_committed;
}

bool RequestRun::FailStatement(int rc, bool has_committed, bool is_rolled_back) {
  FailWithSqlite(rc);
  const bool is_constraint = PrimaryCode(rc) == SQLITE_CONSTRAINT;
  // ON CONFLICT FAIL keeps what was done before the conflict. Any other error of what is in the log
  // leaves its fate to the next start.
  if (has_committed)
    error_->outcome = is_constraint ? Outcome::kPartlyCommitted : Outcome::kUnknown;
  // ON CONFLICT ROLLBACK and RAISE(ROLLBACK) are the client's own end of its transaction; that of
  // an atomic request ends with it.
  if (is_rolled_back && !is_constraint && !request_.is_atomic) {
    session_.SetRolledBack(
        Text("was rolled back because a statement failed (", error_->message, ")"));
  }
  return false;
}

// Steps until the end; rows go into results_. False: stopped by ourselves, error_ is set or the
// client is gone. SQLite's own errors come from the reset that follows.
Task<bool> RequestRun::StepToEnd(Attempt& attempt) {
  sqlite3_stmt* const stmt = attempt.running().get();
  while (connection().Step(stmt) == SQLITE_ROW) {
    if (attempt.recording.has_value()) attempt.recording->AddRow(stmt);
    results_.AddRow(stmt);
    if (!IsResponseFull()) continue;
    if (session_.runs_here()) co_return !Fail(Invalid("too long for this thread"));
    const bool can_send = CanSendNow(stmt);
    bool may_go_on = CheckSize(can_send);
    if (may_go_on && can_send) may_go_on = co_await SendChunk();
    if (!may_go_on) {
      Abandon(stmt);
      co_return false;
    }
  }
  co_return true;
}

// Resetting a write in the middle of its RETURNING rows would commit it; interrupting it does not.
void RequestRun::Abandon(sqlite3_stmt* stmt) {
  if (!IsWrite(stmt) || connection().in_transaction()) return;
  sqlite3_interrupt(db());
  sqlite3_step(stmt);
}

bool RequestRun::IsResponseFull() const {
  return results_.rows() >= max_rows_ || results_.bytes() >= options_.max_response_bytes;
}

// Whether a response can carry what there is. A single row is as large as it is.
bool RequestRun::CheckSize(bool can_send) {
  const bool is_row = can_send || results_.rows() == 1;
  const size_t most = is_row ? request_.max_row_bytes
                             : std::min(options_.max_buffered_bytes, request_.max_row_bytes);
  if (results_.bytes() <= most) return true;
  results_.DropRows();
  return Fail(ErrorFromStatus(
      absl::ResourceExhaustedError(
          is_row ? Text("a row is larger than the ", most,
                        " bytes that this client accepts: read its values in parts, with substr()")
                 : Text("the result is larger than ", most,
                        " bytes, and cannot be sent in parts: read it in a session, outside "
                        "atomic requests")),
      /*is_retriable=*/false));
}

}  // namespace sextant::sql

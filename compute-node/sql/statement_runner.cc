// See statement_runner.h.
#include "compute-node/sql/statement_runner.h"

#include <optional>
#include <utility>

#include "common/base/byte_size.h"
#include "common/base/text.h"
#include "compute-node/sql/mysql/omission_check.h"
#include "compute-node/sql/mysql/ordered_update.h"
#include "compute-node/sql/mysql/schema_intent.h"
#include "compute-node/sql/scout/lookahead_scope.h"
#include "compute-node/sql/sql_error.h"
#include "compute-node/sql/staging/large_vacuum.h"
#include "compute-node/sql/write_access.h"
#include "sql/sqlite/temp_file.h"

namespace sextant::sql {
namespace {

// A read that took less may run on the thread that brings it.
constexpr absl::Duration kQuick = absl::Microseconds(50);

bool IsOfMysql(const Attempt& attempt) {
  return attempt.source != nullptr && attempt.source->mysql.has_value();
}

bool BeginInOrder(RequestContext& context, Attempt& attempt, OrderedUpdate& ordered) {
  if (attempt.source == nullptr) return true;
  const int rc = ordered.Begin(*attempt.source, attempt.recorded.rewritten, &attempt.rewritten);
  return rc == SQLITE_OK || context.FailWithSqlite(rc);
}

// The node's own DROP and ALTER are steps of a schema::Change, which knows what they mean.
std::optional<SchemaIntent> IntentOf(Connection& connection, const PreparedStatement& statement,
                                     StatementRunner::Shown shown) {
  const Verb verb = statement.kind().verb;
  const bool edits =
      shown == StatementRunner::Shown::kYes && (verb == Verb::kDrop || verb == Verb::kAlter);
  VolumeFile* const file = connection.volume_file();
  const bool undoes = verb == Verb::kRollbackTo && file != nullptr && !file->schema_edits().empty();
  if (!edits && !undoes) return std::nullopt;
  SchemaIntent intent(&connection);
  if (const auto edit = EditOf(sqlite3_sql(statement.get()))) intent.Add({*edit});
  return intent;
}

std::string LackOfTempSpace(int rc) {
  return Text("VACUUM needs temporary space for a copy of the database, and has changed nothing: ",
              rc == kTempSpaceUsedUp
                  ? Text("raise --sql-temp-space, which is ", FormatByteSize(TempBudget().limit()))
                  : "free some on this node's disk, or set its TMPDIR to another folder");
}

}  // namespace

bool IsWrite(sqlite3_stmt* stmt) {
  return sqlite3_stmt_isexplain(stmt) == 0 && sqlite3_stmt_readonly(stmt) == 0;
}

Task<bool> StatementRunner::RunOwn(std::string sql, Shown shown) {
  PreparedStatement prepared;
  const int rc = connection().statements().Prepare(sql, &prepared);
  if (rc != SQLITE_OK) co_return context_.FailWithSqlite(rc);
  const Statement own{.sql = std::move(sql), .kind = prepared.kind()};
  const bool ok =
      co_await Run(prepared, shown, session_.transaction().is_concurrent() ? &own : nullptr);
  co_return ok;
}

Task<bool> StatementRunner::Run(PreparedStatement& statement, Shown shown,
                                const Statement* source) {
  sqlite3_stmt* const stmt = statement.get();
  const Verb verb = statement.kind().verb;
  if (shown == Shown::kYes) {
    const absl::StatusOr<bool> runs = session_.rules().Admit(verb, context_.request().is_atomic);
    if (!context_.Check(runs.status())) co_return false;
    if (!*runs) {
      reply_.results().EndStatement(stmt, 0, sqlite3_last_insert_rowid(connection().db()));
      co_return true;
    }
  }
  if (verb != Verb::kRollback && !session_.why_stopped().ok()) co_return context_.FailCancelled();
  context_.ResetBackOff();
  connection().file().TakeError().IgnoreError();  // of an earlier statement
  const bool is_write = IsWrite(stmt);
  if (is_write && (!CheckMayWrite(context_) || !shard_.CheckNames(statement))) co_return false;
  // Statements that are each too small to be stopped add up in a transaction or a temporary table.
  const bool adds_up = is_write && (connection().in_transaction() || connection().is_tainted());
  if (adds_up && !connection().HasMemory()) co_return context_.FailWithSqlite(SQLITE_NOMEM);
  session_.NoteStatement(sqlite3_sql(stmt));
  const Instant asked = is_write ? run::Now() : Instant();  // it may wait for others that write
  for (std::optional<Rerun> why;;) {
    Attempt attempt{.prepared = statement, .source = source, .is_write = is_write, .after = why};
    const bool ok = co_await RunOnce(attempt, shown, asked);
    why = context_.rerun();
    if (!why.has_value() || !IsOfStatement(*why)) co_return ok;
    context_.BeginRerun();
    if (shown == Shown::kYes) reply_.results().RestartStatement();
  }
}

Task<bool> StatementRunner::RunOnce(Attempt& attempt, Shown shown, Instant asked) {
  ConcurrentTransaction& transaction = session_.transaction();
  const StatementKind& kind = attempt.prepared.kind();
  if (attempt.is_write || (attempt.source != nullptr && !attempt.source->kind.locking.empty())) {
    const bool may_run = co_await transaction.PrepareAttempt(context_, attempt);
    if (!may_run) co_return false;
  }
  if (attempt.is_write) {
    if (!CheckSchemaForWrite(attempt)) co_return false;
    if (IsLargeVacuum(connection(), sqlite3_sql(attempt.prepared.get()))) {
      co_return RunLargeVacuum(attempt, shown, asked);
    }
  }
  OrderedUpdate ordered(&connection());
  if (!BeginInOrder(context_, attempt, ordered)) co_return false;
  sqlite3_stmt* const stmt = attempt.running().get();
  // A replay may have switched since the statement was prepared.
  if (attempt.running().depends_on_switches()) connection().switches().Apply();
  SessionFile& file = connection().file();
  const bool was_in_transaction = connection().in_transaction();
  file.SetPatience(context_.wait_left());
  if (!context_.Check(file.BeginStatement(stmt, kind))) {
    session_.ReleaseWriteLockIfDone();
    co_return false;
  }
  if (attempt.is_write && !kind.controls()) reply_.NoteWrite();
  const int64_t changes_before = sqlite3_total_changes64(connection().db());
  const Connection::Writes writes_before = connection().writes();
  std::optional<SchemaIntent> intent = IntentOf(connection(), attempt.prepared, shown);
  transaction.BeginAttempt(attempt);
  file.TakeReadTime();
  const Instant begin = run::Now();
  BeginWatching(attempt);
  const bool stepped = co_await StepToEnd(attempt);
  connection().shard_guard().End();
  session_.SetRunning(nullptr);
  int rc = sqlite3_reset(stmt);
  if (rc != SQLITE_OK) rc = file.read_failure().Explain(rc);
  if (IsOfMysql(attempt)) connection().write_watch().End();
  NoteTime(attempt, rc, /*is_done=*/stepped && rc == SQLITE_OK, asked, begin);
  connection().NoteRun(kind);
  ordered.End(rc == SQLITE_OK);
  const int64_t changes = sqlite3_total_changes64(connection().db()) - changes_before;
  attempt.has_changed = changes != 0;
  if (attempt.is_write && !kind.controls() && connection().settings().auto_statistics)
    session_.changed_rows()[kind.target.table] += changes;
  transaction.EndAttempt(attempt, stepped, rc);
  if (intent.has_value()) intent->End(stepped && rc == SQLITE_OK);
  if (attempt.is_write && stepped && !shard_.CheckGuard()) co_return false;
  if (rc == SQLITE_CONSTRAINT_COMMITHOOK) connection().SetWrites(writes_before);
  if (attempt.takes_locks && stepped) {
    const bool stands = co_await transaction.LockRows(context_, attempt, rc);
    if (!stands && shown == Shown::kYes) reply_.results().RestartStatement();
    if (!stands) co_return false;
  }
  transaction.KeepAttempt(context_, attempt, stepped, rc);
  const absl::Status refused = file.EndStatement(stmt, /*is_abandoned=*/!stepped, &rc);
  const bool has_committed = reply_.NoteRun(kind, was_in_transaction, rc);
  session_.ReleaseWriteLockIfDone();
  session_.NoteSnapshot();
  if (!stepped || !context_.Check(refused)) co_return false;
  if (rc != SQLITE_OK) {
    co_await FailOrRepeat(attempt, rc, has_committed);
    transaction.KeepRows(context_, attempt, rc);
    co_return false;
  }
  if (!transaction.KeepRows(context_, attempt, rc)) co_return false;
  if (shown == Shown::kYes) EndResult(attempt);
  co_return true;
}

bool StatementRunner::CheckSchemaForWrite(const Attempt& attempt) {
  if (!shard_.CheckVersionForWrite()) return false;
  return attempt.source == nullptr ||
         (mysql_.CheckTranslation() && CheckOmissions(context_, attempt.prepared));
}

void StatementRunner::BeginWatching(Attempt& attempt) {
  const StatementKind& kind = attempt.prepared.kind();
  if (!kind.controls()) session_.SetRunning(attempt.running().get(), context_.TimeLimit());
  if (IsOfMysql(attempt)) connection().write_watch().Begin(kind, *attempt.source->mysql);
  shard_.BeginGuard(attempt.is_write);
}

Task<bool> StatementRunner::StepToEnd(Attempt& attempt) {
  sqlite3_stmt* const stmt = attempt.running().get();
  const LookaheadScope looks_ahead(connection(), attempt.prepared, attempt.source);
  while (connection().Step(stmt) == SQLITE_ROW) {
    if (attempt.recording.has_value()) attempt.recording->AddRow(stmt);
    if (attempt.has_dropped_rows) continue;
    reply_.results().AddRow(stmt);
    if (!reply_.IsFull()) continue;
    attempt.has_dropped_rows = attempt.withholds_rows;
    if (attempt.has_dropped_rows) continue;
    if (session_.runs_here()) co_return context_.RunAgain(Rerun::kNeedsWorker);
    if (!shard_.CheckVersionForRows()) co_return false;
    const bool may_go_on = co_await reply_.Flush(stmt);
    if (may_go_on) continue;
    // A reset in the middle of its RETURNING rows would commit a write. An interrupt does not.
    if (attempt.is_write && !connection().in_transaction()) {
      sqlite3_interrupt(connection().db());
      sqlite3_step(stmt);
    }
    co_return false;
  }
  co_return true;
}

void StatementRunner::EndResult(Attempt& attempt) {
  sqlite3* const db = connection().db();
  reply_.results().EndStatement(attempt.running().get(),
                                attempt.has_changed ? connection().writes().changes : 0,
                                sqlite3_last_insert_rowid(db), connection().TakeWarning());
  if (IsOfMysql(attempt)) reply_.results().SetReport(connection().write_watch().Report());
}

// BUSY at a commit is back-pressure: nothing is lost, and the same step may pass soon. BUSY without
// the write lock comes from the rare statement that writes though SQLite calls it read-only (PRAGMA
// optimize).
Task<void> StatementRunner::FailOrRepeat(Attempt& attempt, int rc, bool has_committed) {
  const bool is_outside = !connection().in_transaction();
  if (rc != SQLITE_BUSY || session_.is_cancelled() || (attempt.is_write && !is_outside)) {
    context_.FailWithSqlite(rc);
    // ON CONFLICT FAIL keeps what was done before the conflict. Any other error of what is in the
    // log leaves its fate to the next start.
    if (has_committed) {
      context_.error()->outcome =
          PrimaryCode(rc) == SQLITE_CONSTRAINT ? Outcome::kPartlyCommitted : Outcome::kUnknown;
    }
    co_return;
  }
  bool will_repeat = true;
  if (is_outside && !session_.holds_write_lock()) will_repeat = co_await TakeWriteLock(context_);
  if (will_repeat) will_repeat = co_await context_.BackOff();
  if (!will_repeat && !context_.error().has_value()) context_.FailWithSqlite(rc);
  if (will_repeat) context_.RunAgain(Rerun::kBackPressure);
}

// It blocks its thread, as a statement does that waits for pages.
bool StatementRunner::RunLargeVacuum(Attempt& attempt, Shown shown, Instant asked) {
  const absl::Duration limit = context_.TimeLimit();
  const Instant begin = run::Now();
  const auto check_stopped = [&] {
    return session_.is_cancelled() ? absl::CancelledError() : absl::OkStatus();
  };
  std::optional<Error>& error = context_.error();
  connection().file().SetPatience(context_.wait_left());
  {
    LargeVacuum vacuum(&connection());
    const int rc = vacuum.Copy([&](sqlite3_stmt* stmt) { session_.SetRunning(stmt, limit); });
    if (rc != SQLITE_OK) {
      context_.FailWithSqlite(rc);
      if (rc == kTempSpaceUsedUp || rc == kTempDiskFull) error->message = LackOfTempSpace(rc);
    } else if (const absl::Status status = vacuum.Install(
                   {connection().volume_file()->LargeCommitTimeout(), check_stopped});
               absl::IsCancelled(status)) {
      context_.FailInterrupted(
          {.code = absl::StatusCode::kCancelled, .sqlite_code = SQLITE_INTERRUPT});
    } else if (!context_.Check(status)) {
      error->message.insert(0, "VACUUM did not finish, and no row has changed: ");
    }
  }
  session_.ReleaseWriteLockIfDone();
  NoteTime(attempt, SQLITE_OK, /*is_done=*/false, asked, begin);
  if (error.has_value()) return false;
  reply_.NoteShowsData();
  if (shown == Shown::kYes) {
    reply_.results().EndStatement(attempt.prepared.get(), /*changes=*/0,
                                  sqlite3_last_insert_rowid(connection().db()),
                                  connection().TakeWarning());
  }
  return true;
}

void StatementRunner::NoteTime(Attempt& attempt, int rc, bool is_done, Instant asked,
                               Instant begin) {
  if (connection().file().read_failure().missed().has_value()) return;  // it runs again
  const Instant end = run::Now();
  PreparedStatement& statement = attempt.prepared;
  // A quick read waits for a few pages without a thread, so that time does not count.
  if (is_done && end - begin - connection().file().TakeReadTime() >= kQuick) {
    statement.NoteSlow();
  } else {
    statement.SetQuick(is_done);
  }
  // After a restart, the costs belong to a later statement.
  const bool begins = statement.kind().verb == Verb::kBegin;
  const PageCosts pages = begins ? PageCosts() : connection().file().TakePageCosts();
  // The node itself reads its users again and again.
  StatementWatch* const watch = context_.options().watch;
  if (watch == nullptr || context_.request().manages_users || rc == SQLITE_BUSY) return;
  const bool has_read = is_done && !attempt.is_write && !statement.kind().controls();
  watch->Note(sqlite3_sql(statement.get()), end - (attempt.is_write ? asked : begin), end, has_read,
              pages);
}

}  // namespace sextant::sql

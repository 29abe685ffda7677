// The part of RequestRun that runs a change of the schema which takes several statements of SQLite
// (sql/schema/change.h). They take effect together or not at all.
#include <optional>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "compute-node/sql/catalog_tables.h"
#include "compute-node/sql/request_run.h"
#include "compute-node/sql/translation.h"

namespace sextant::sql {

Task<bool> RequestRun::RunChange(schema::Change* change, const Statement& statement) {
  if (session_.why_rolled_back().has_value()) co_return RefuseRolledBack();
  results_.BeginStatement();
  if (statement.is_only_described) {
    PreparedStatement stand_in;  // it too writes, and has no columns
    const int rc = connection().statements().Prepare("BEGIN IMMEDIATE", &stand_in);
    if (rc != SQLITE_OK) co_return FailToPrepare(rc);
    results_.Describe(stand_in);
    co_return true;
  }
  if (RefusesWriting()) co_return false;
  // A replay would not repeat the steps, so the transaction catches up before them.
  if (is_recorded()) {
    const bool has_caught_up = co_await Escalate();
    if (!has_caught_up) co_return false;
  }
  const Connection::Writes writes = connection().writes();
  const bool is_nested = connection().in_transaction();
  const bool has_begun =
      co_await RunControl(is_nested ? "SAVEPOINT `#change`" : "BEGIN IMMEDIATE", Shown::kNo);
  if (!has_begun) co_return false;
  bool ok = co_await ApplyChange(change, statement);
  if (ok) ok = co_await RunControl(is_nested ? "RELEASE `#change`" : "COMMIT", Shown::kNo);
  if (!ok) co_await UndoChange(is_nested);
  connection().SetWrites(writes);
  if (ok) results_.EndStatement(nullptr, 0, writes.last_insert_rowid, change->warning());
  if (error_.has_value()) change->Explain(&*error_);
  co_return ok;
}

Task<bool> RequestRun::ApplyChange(schema::Change* change, const Statement& statement) {
  // With the write lock, the schema is the newest and stays so.
  bool ok = co_await PrepareToWrite();
  if (!ok || !CheckTranslation(statement)) co_return false;
  StoredTranslations stored(&connection());
  int rc = stored.ReadBefore(change->AlteredTable());
  while (ok && rc == SQLITE_OK && !change->is_done()) ok = co_await RunSteps(change);
  schema::Steps steps;
  if (ok && rc == SQLITE_OK) rc = stored.PlanAfter(&steps);
  if (rc != SQLITE_OK) co_return FailWithSqlite(rc);
  for (size_t i = 0; ok && i < steps.size(); ++i) {
    ok = co_await RunControl(steps[i].c_str(), Shown::kNo);
  }
  co_return ok;
}

Task<bool> RequestRun::RunSteps(schema::Change* change) {
  schema::Database database;
  if (const int rc = ReadDatabase(connection(), &database); rc != SQLITE_OK) {
    co_return FailWithSqlite(rc);
  }
  shows_data_ = true;
  const absl::StatusOr<schema::Steps> steps = change->Next(database);
  if (!steps.ok()) {
    Error error = ErrorFromStatus(steps.status(), /*is_retriable=*/false);
    error.sqlite_code = SQLITE_ERROR;
    co_return Fail(std::move(error));
  }
  const std::optional<bool> overridden = connection().OverrideForeignKeys(false);
  bool ok = true;
  for (size_t i = 0; ok && i < steps->size(); ++i) {
    ok = co_await RunControl((*steps)[i].c_str(), Shown::kNo);
  }
  connection().OverrideForeignKeys(overridden);
  co_return ok;
}

Task<void> RequestRun::UndoChange(bool is_nested) {
  if (!is_nested) {
    session_.RollBack();
    session_.ForgetRolledBack();  // the transaction was not the client's
    co_return;
  }
  if (!connection().in_transaction()) co_return;
  const std::optional<Error> why = error_;
  bool is_undone = co_await RunControl("ROLLBACK TO `#change`", Shown::kNo);
  if (is_undone) is_undone = co_await RunControl("RELEASE `#change`", Shown::kNo);
  error_ = why;
  if (is_undone) co_return;
  session_.RollBack();
  session_.SetRolledBack("was rolled back because a change of the schema was stopped");
}

}  // namespace sextant::sql

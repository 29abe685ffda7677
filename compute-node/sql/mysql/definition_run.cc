// See definition_run.h.
#include "compute-node/sql/mysql/definition_run.h"

#include <optional>
#include <string>

#include "common/base/text.h"
#include "compute-node/sql/mysql/catalog_tables.h"
#include "compute-node/sql/mysql/rebuild_space.h"
#include "compute-node/sql/mysql/schema_intent.h"
#include "compute-node/sql/mysql/translation.h"
#include "compute-node/sql/schema_facts.h"
#include "compute-node/sql/write_access.h"
#include "sql/request/database_settings.h"
#include "sql/sqlite/sqlite_query.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {
namespace {

Task<bool> RunEach(StatementRunner& runner, const schema::Steps& steps) {
  bool ok = true;
  for (size_t i = 0; ok && i < steps.size(); ++i) ok = co_await runner.RunOwn(steps[i]);
  co_return ok;
}

schema::Circumstances CircumstancesOf(RequestContext& context) {
  // Neither a binlog nor the record of a concurrent transaction would carry the new text.
  schema::Circumstances circumstances{.may_redefine =
                                          context.connection().volume_file() != nullptr &&
                                          !context.session().transaction().is_concurrent()};
  // A router learns from one shard whether all have rebuilt a table, so their rows must not decide.
  circumstances.is_shard = context.request().shard.has_value();
  if (circumstances.is_shard) circumstances.may_lack_values = true;
  return circumstances;
}

// The StatementRunner would send the row to the client.
bool RunScanStep(RequestContext& context, const std::string& sql, schema::Change& change) {
  PreparedStatement scan;
  int rc = context.connection().statements().Prepare(sql, &scan);
  if (rc != SQLITE_OK) return context.FailWithSqlite(rc);
  context.session().SetRunning(scan.get(), context.TimeLimit());
  change.circumstances().may_lack_values = context.connection().Step(scan.get()) != SQLITE_DONE;
  context.session().SetRunning(nullptr);
  rc = sqlite3_reset(scan.get());
  return rc == SQLITE_OK || context.FailWithSqlite(rc);
}

Task<bool> RunChangeStep(DefinitionRun run, const std::string& step, schema::Change& change) {
  if (step.starts_with(schema::kScanStep)) co_return RunScanStep(run.context, step, change);
  if (step.starts_with(schema::kRedefineStep)) {
    const int rc = RunWithWritableSchema(run.context.connection(), step);
    co_return rc == SQLITE_OK || run.context.FailWithSqlite(rc);
  }
  const bool ok = co_await run.runner.RunOwn(step);
  co_return ok;
}

Task<bool> RunNextSteps(DefinitionRun run, schema::Change& change) {
  Connection& connection = run.context.connection();
  schema::Database database;
  const int rc = ReadDatabase(connection, &database);
  if (rc != SQLITE_OK) co_return run.context.FailWithSqlite(rc);
  if (database.has_mysql_semantics) {
    SqliteQuery mark(connection.db(),
                     Text("SELECT 1 FROM main.", kSettingsTable, " WHERE name = ?"),
                     {std::string(schema::kUnicodeMark)});
    const bool is_marked = mark.Next();
    if (mark.code() != SQLITE_OK) co_return run.context.FailWithSqlite(mark.code());
    if (!is_marked) change.KeepNoCase();
  }
  run.reply.NoteShowsData();
  const absl::StatusOr<schema::Steps> steps = change.Next(database);
  if (!run.context.Check(steps.status())) {
    run.context.error()->sqlite_code = SQLITE_ERROR;
    co_return false;
  }
  if (!MeasureTable(run.context, change.TakeTableToMeasure(), &change.circumstances().is_large))
    co_return false;
  if (!CheckRebuildSpace(run.context, change.rebuilt_table())) co_return false;
  const Switches::Scope unchecked(connection.switches(), {.foreign_keys = false});
  bool ok = true;
  for (size_t i = 0; ok && i < steps->size(); ++i)
    ok = co_await RunChangeStep(run, (*steps)[i], change);
  co_return ok;
}

Task<bool> ApplyChange(DefinitionRun run, schema::Change& change) {
  // With the write lock, the schema is the newest and stays so.
  bool ok = run.context.session().transaction().is_concurrent();
  if (!ok) ok = co_await PrepareToWrite(run.context);
  if (!ok || !run.mysql.CheckTranslation()) co_return false;
  change.circumstances() = CircumstancesOf(run.context);
  SchemaIntent intent(&run.context.connection());
  StoredTranslations stored(&run.context.connection());
  int rc = stored.ReadBefore(change.AlteredTable());
  while (ok && rc == SQLITE_OK && !change.is_done()) ok = co_await RunNextSteps(run, change);
  schema::Steps steps;
  if (ok && rc == SQLITE_OK) rc = stored.PlanAfter(&steps);
  if (rc != SQLITE_OK) co_return run.context.FailWithSqlite(rc);
  if (ok) ok = co_await RunEach(run.runner, steps);
  intent.Add(change.edits());
  intent.End(ok);
  co_return ok;
}

Task<void> UndoChange(DefinitionRun run, bool is_nested) {
  Session& session = run.context.session();
  if (!is_nested) session.RollBack();
  if (!session.in_transaction()) co_return;
  const std::optional<Error> why = run.context.error();
  const schema::Steps undo = {"ROLLBACK TO `#change`", "RELEASE `#change`"};
  const bool is_undone = co_await RunEach(run.runner, undo);
  run.context.error() = why;
  if (!is_undone) session.Abort("because a change of the schema was stopped");
}

}  // namespace

Task<bool> RunSchemaChange(DefinitionRun run, const Statement& statement, schema::Change change) {
  RequestContext& context = run.context;
  Connection& connection = context.connection();
  if (!context.Check(context.session().rules().CheckNotRolledBack())) co_return false;
  run.reply.results().BeginStatement();
  if (statement.is_only_described) {
    PreparedStatement stand_in;  // it too writes, and has no columns
    const int rc = connection.statements().Prepare("BEGIN IMMEDIATE", &stand_in);
    if (rc != SQLITE_OK) co_return context.FailToPrepare(rc);
    run.reply.results().Describe(stand_in);
    co_return true;
  }
  bool ok = CheckMayWrite(context);
  // The steps depend on the schema, so the transaction catches up before them. Those of a
  // temporary table are recorded instead.
  ConcurrentTransaction& transaction = context.session().transaction();
  const bool is_private = transaction.is_concurrent() && IsTemporaryDefinition(statement.sql);
  if (ok && transaction.is_recorded() && !is_private) ok = co_await transaction.Escalate(context);
  const Connection::Writes writes = connection.writes();
  const bool is_nested = connection.in_transaction();
  if (ok) ok = co_await run.runner.RunOwn(is_nested ? "SAVEPOINT `#change`" : "BEGIN IMMEDIATE");
  if (!ok) co_return false;
  ok = co_await ApplyChange(run, change);
  if (ok) ok = co_await run.runner.RunOwn(is_nested ? "RELEASE `#change`" : "COMMIT");
  if (!ok) co_await UndoChange(run, is_nested);
  connection.SetWrites(writes);
  if (ok) run.reply.results().EndStatement(nullptr, 0, writes.last_insert_rowid, change.warning());
  if (context.error().has_value()) change.Explain(&*context.error());
  co_return ok;
}

Task<bool> RunAlterDatabase(DefinitionRun run, const Statement& statement,
                            std::string_view assignments) {
  RequestContext& context = run.context;
  Session& session = context.session();
  Connection& connection = context.connection();
  run.reply.results().BeginStatement();
  if (statement.is_only_described) co_return true;
  if (!context.Check(session.rules().CheckNotRolledBack())) co_return false;
  // A router changes the settings of all shards in one transaction.
  const bool is_routed = connection.in_transaction() && statement.orders != nullptr;
  absl::StatusOr<SettingChanges> changes = ParseSettingChanges(assignments);
  if (context.request().role != auth::Role::kAdmin) {
    changes = absl::PermissionDeniedError("this user may not change settings: log in as an admin");
  } else if (connection.volume_file() == nullptr) {
    changes = absl::UnimplementedError("binlog mode has no database settings");
  } else if (connection.in_transaction() && !is_routed) {
    changes = absl::InvalidArgumentError("settings cannot change in a transaction: end it first");
  }
  if (!context.Check(changes.status()) || (is_routed && !CheckMayWrite(context))) co_return false;
  Task<bool> begun = !is_routed                            ? run.runner.RunOwn("BEGIN IMMEDIATE")
                     : session.transaction().is_recorded() ? session.transaction().Escalate(context)
                                                           : PrepareToWrite(context);
  bool ok = co_await begun;
  const Connection::Writes writes = connection.writes();
  const int rc = ok ? WriteSettings(connection, *changes) : SQLITE_OK;
  connection.SetWrites(writes);
  if (rc != SQLITE_OK) ok = context.FailWithSqlite(rc);
  if (is_routed) co_return ok;
  if (ok) ok = co_await run.runner.RunOwn("COMMIT");
  if (!ok) session.RollBack();
  if (ok) connection.RefreshFacts(Connection::AsOf::kNewest);
  co_return ok;
}

}  // namespace sextant::sql

// See replay.h.
#include "compute-node/sql/replay.h"

#include "compute-node/sql/own_query.h"
#include "compute-node/sql/statement_io.h"
#include "compute-node/sql/translation.h"

namespace sextant::sql {
namespace {

int BeginAgain(Connection& connection, const TransactionRecord& record, uint32_t* schema_version) {
  int rc = connection.in_transaction() ? RunOwnQuery(connection, "ROLLBACK") : SQLITE_OK;
  connection.SetWrites(record.writes());  // ROLLBACK keeps the last rowid and the counts
  connection.row_watch().Clear();
  if (rc == SQLITE_OK) rc = RunOwnQuery(connection, record.opener());
  return rc == SQLITE_OK ? PinSnapshot(connection, schema_version) : rc;
}

bool IsUnaffected(Connection& connection, const RecordedStatement& recorded, uint32_t version) {
  return recorded.reads.has_value() && recorded.reads->schema_version == version &&
         connection.volume_file()->AreUnchanged(recorded.reads->pages);
}

// Returns the code with which the statement ended.
int RunAgain(Connection& connection, RecordedStatement& recorded, bool are_rows_shown,
             bool* is_same, const std::function<void(sqlite3_stmt*)>& running) {
  bool are_ids_free = true;
  int rc = connection.row_ids().AreFree(recorded.ids, &are_ids_free);
  if (rc != SQLITE_OK || !are_ids_free) return rc;
  PreparedStatement prepared;
  rc = connection.statements().Prepare(
      recorded.rewritten.empty() ? recorded.statement.sql : recorded.rewritten, &prepared,
      recorded.statement.kind);
  sqlite3_stmt* const stmt = prepared.get();
  if (recorded.is_prepared != (rc == SQLITE_OK)) return rc;
  if (stmt != nullptr && !BindParameters(recorded.statement, prepared).ok()) return SQLITE_RANGE;
  RecordedRun run(&connection, &recorded, /*may_skip=*/recorded.reads.has_value());
  uint64_t written = recorded.written;
  if (stmt != nullptr) {
    connection.row_ids().Begin(&recorded.ids, {});
    connection.row_watch().Begin(recorded.statement, &recorded.locks);
    const std::optional<MysqlMode>& mysql = recorded.statement.mysql;
    if (mysql.has_value()) connection.write_watch().Begin(prepared.kind(), *mysql);
    connection.shard_guard().Begin(recorded.statement);
    running(stmt);
    while (run.rows() < recorded.max_rows && connection.Step(stmt) == SQLITE_ROW) run.AddRow(stmt);
    running(nullptr);
    connection.shard_guard().End();
    rc = sqlite3_reset(stmt);
    if (mysql.has_value()) connection.write_watch().End();
    connection.row_ids().End();
    written = connection.row_watch().End();
    if (rc == SQLITE_OK) connection.row_watch().NoteSavepoint(recorded.statement);
    connection.NoteRun(prepared.kind());
  }
  const std::optional<MysqlMode>& mode = recorded.statement.mysql;
  const bool is_serializable = !mode.has_value() || mode->isolation == Isolation::kSerializable;
  if (is_serializable && !are_rows_shown) recorded.written = written;
  *is_same = run.Finish(stmt, rc) == recorded.digest && recorded.written == written;
  return rc;
}

}  // namespace

ReplayResult Replay(Connection& connection, TransactionRecord& record, bool has_write_lock,
                    const std::function<void(sqlite3_stmt*)>& running) {
  uint32_t schema_version = 0;
  if (const int rc = BeginAgain(connection, record, &schema_version); rc != SQLITE_OK) {
    return {.sqlite_code = rc};
  }
  uint64_t read_ticks = 0;
  for (size_t count = 0; RecordedStatement & recorded : record.statements()) {
    const bool are_rows_shown = count++ < record.shown_writes();
    if (!record.Checks(recorded) || IsUnaffected(connection, recorded, schema_version)) continue;
    if (!recorded.statement.kind.may_change) read_ticks += recorded.ticks;
    if (has_write_lock && read_ticks > TransactionRecord::kMaxReadTicks)
      return {.changed = &recorded, .is_too_slow = true};
    if (recorded.schema_version != schema_version) {
      bool is_current = false;
      const int rc = IsTranslationCurrent(connection, recorded.statement, &is_current);
      if (rc != SQLITE_OK) return {.sqlite_code = rc};
      if (!is_current) return {.changed = &recorded};
    }
    bool is_same = false;
    const std::optional<MysqlMode>& mysql = recorded.statement.mysql;
    const std::optional<bool> outer =
        connection.OverrideForeignKeys(mysql.has_value() ? mysql->foreign_keys : std::nullopt);
    const int rc = RunAgain(connection, recorded, are_rows_shown, &is_same, running);
    connection.OverrideForeignKeys(outer);
    if (!IsRepeatable(rc)) return {.sqlite_code = rc};
    // The same error may end the transaction now, if a new trigger says RAISE(ROLLBACK).
    if (!is_same || !connection.in_transaction()) return {.changed = &recorded};
  }
  return {};
}

}  // namespace sextant::sql

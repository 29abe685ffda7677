// See replay.h.
#include "compute-node/sql/concurrent/replay.h"

#include <algorithm>
#include <string>

#include "common/base/check.h"
#include "common/base/text.h"
#include "compute-node/sql/mysql/ordered_update.h"
#include "compute-node/sql/mysql/translation.h"
#include "compute-node/sql/own_query.h"
#include "compute-node/sql/sql_error.h"
#include "compute-node/sql/statement_io.h"
#include "sql/sqlite/value_conversion.h"

namespace sextant::sql {
namespace {

bool IsUnaffected(Connection& connection, const RecordedStatement& recorded, uint32_t version) {
  return recorded.reads.has_value() && recorded.reads->schema_version == version &&
         connection.volume_file()->AreUnchanged(recorded.reads->pages);
}

// Whether the images update one row that has only its rowid as a name.
bool IsPlainUpdate(const RowImages& images) {
  return images.rows.size() == 1 && !images.rows[0].columns.empty() &&
         images.rows[0].table->primary_columns.empty();
}

bool IsNewWithHiddenRowid(const RowImage& image) {
  return image.kind == RowImage::kInsert && image.table->has_hidden_rowid();
}

class Replayer {
 public:
  Replayer(Connection& connection, const ReplayOptions& options)
      : connection_(connection), options_(options), applier_(&connection) {}

  ReplayResult Run(TransactionRecord& record);

 private:
  // How a statement that ran again compares with its first run.
  struct Rerun {
    bool shows_same = false;
    std::optional<WrittenRows> written;  // This is nullopt if the statement could not run.
  };

  bool IsDue(const RecordedStatement& recorded) const;
  ReplayResult Check(RecordedStatement& recorded);
  int RunWithEffects(RecordedStatement& recorded, Rerun* rerun);
  int RunAgain(RecordedStatement& recorded, Rerun* rerun);
  ReplayResult Apply(RecordedStatement& recorded);
  int UpdateLockedRow(const RowImage& image);

  Connection& connection_;
  const ReplayOptions& options_;
  RowApplier applier_;
  uint32_t schema_version_ = 0;
  bool has_passed_definition_ = false;
  bool has_written_again_ = false;  // A write that ran again may give rows other hidden rowids.
  PreparedStatement update_;        // This updates the table and the columns of `updated_`.
  const RowImage* updated_ = nullptr;
  uint64_t read_ticks_ = 0;
};

ReplayResult Replayer::Run(TransactionRecord& record) {
  SEXTANT_CHECK(record.is_complete()) << "a replay would leave statements out";
  int rc = connection_.in_transaction() ? RunOwnQuery(connection_, "ROLLBACK") : SQLITE_OK;
  connection_.row_watch().Clear();
  if (rc == SQLITE_OK) rc = RunOwnQuery(connection_, record.opener());
  if (rc == SQLITE_OK) rc = PinSnapshot(connection_, &schema_version_);
  if (rc != SQLITE_OK) return {.sqlite_code = rc};
  has_passed_definition_ = options_.has_passed_definition();
  bool has_skipped = false;
  for (RecordedStatement& recorded : record.statements()) {
    if (!record.Checks(recorded)) continue;
    const bool is_due = IsDue(recorded);
    has_skipped |= !is_due && recorded.rerun == RecordedStatement::kAtCommit;
    const ReplayResult result = is_due ? Check(recorded) : Apply(recorded);
    if (!result.is_same()) return result;
  }
  applier_.KeepMoves();
  record.SetHasUncheckedRanges(has_skipped);
  connection_.SetWrites(record.writes());  // ROLLBACK keeps the last rowid and the counts
  return {};
}

bool Replayer::IsDue(const RecordedStatement& recorded) const {
  switch (recorded.rerun) {
    case RecordedStatement::kAlways:
      return true;
    case RecordedStatement::kAtCommit:
      if (options_.checks_ranges) return true;
      [[fallthrough]];
    case RecordedStatement::kAfterDefinition:
      return has_passed_definition_ || recorded.schema_version != schema_version_;
    default:
      return false;
  }
}

// A write with images runs only to show that it writes the same rows, also through its triggers and
// cascades. If new rows get other ids this time, the images replace them.
ReplayResult Replayer::Check(RecordedStatement& recorded) {
  SEXTANT_CHECK(recorded.rerun != RecordedStatement::kNever) << "the record has only the text";
  if (IsUnaffected(connection_, recorded, schema_version_)) return {};
  if (!recorded.statement.kind.may_change) read_ticks_ += recorded.ticks;
  if (options_.has_write_lock && read_ticks_ > TransactionRecord::kMaxReadTicks)
    return {.changed = &recorded, .is_too_slow = true};
  const uint32_t version_before = recorded.schema_version;
  if (version_before != schema_version_) {
    bool is_current = false;
    const int rc = IsTranslationCurrent(connection_, recorded.statement, &is_current);
    if (rc != SQLITE_OK) return {.sqlite_code = rc};
    if (!is_current) return {.changed = &recorded};
  }
  const bool has_images = recorded.images.has_value();
  int rc = has_images ? RunOwnQuery(connection_, "SAVEPOINT `#check`") : SQLITE_OK;
  if (rc != SQLITE_OK) return {.sqlite_code = rc};
  Rerun rerun;
  rc = RunWithEffects(recorded, &rerun);
  if (!IsRepeatable(rc)) return {.sqlite_code = rc};
  // The same error may end the transaction now, if a new trigger says RAISE(ROLLBACK).
  if (!connection_.in_transaction() || !rerun.written.has_value()) return {.changed = &recorded};
  const bool is_same = rerun.shows_same && rerun.written == recorded.written;
  if (!has_images) return {.changed = is_same ? nullptr : &recorded};
  if (rc != SQLITE_OK || rerun.written->values != recorded.written.values)
    return {.changed = &recorded};
  const bool stands = is_same && !applier_.has_moved_rows() &&
                      std::ranges::none_of(recorded.images->rows, IsNewWithHiddenRowid);
  if (!stands) rc = RunOwnQuery(connection_, "ROLLBACK TO `#check`");
  if (rc == SQLITE_OK) rc = RunOwnQuery(connection_, "RELEASE `#check`");
  if (rc != SQLITE_OK || stands) return {.sqlite_code = rc};
  connection_.row_watch().NoteUndone();
  recorded.schema_version = version_before;
  return Apply(recorded);
}

// Queries and savepoints fire nothing, so they need neither triggers nor foreign keys switched on.
int Replayer::RunWithEffects(RecordedStatement& recorded, Rerun* rerun) {
  const StatementKind& kind = recorded.statement.kind;
  if (kind.controls() || kind.verb == Verb::kSelect) return RunAgain(recorded, rerun);
  has_written_again_ = true;
  const std::optional<MysqlMode>& mysql = recorded.statement.mysql;
  const Switches::Scope switches(connection_.switches(),
                                 {mysql.has_value() ? mysql->foreign_keys : std::nullopt});
  return RunAgain(recorded, rerun);
}

// Returns the code with which the statement ended.
int Replayer::RunAgain(RecordedStatement& recorded, Rerun* rerun) {
  // The images decide on hidden rowids, so SQLite may choose any for this run.
  if (recorded.images.has_value() && !recorded.ids.table.empty()) {
    std::shared_ptr<const TableKeys> table;
    const int rc = connection_.row_watch().Find(recorded.ids.table, &table);
    if (rc != SQLITE_OK) return rc;
    if (table->has_hidden_rowid()) std::ranges::fill(recorded.ids.by_row, 0);
  }
  bool are_ids_free = true;
  int rc = connection_.row_ids().AreFree(recorded.ids, &are_ids_free);
  if (rc != SQLITE_OK || !are_ids_free) return rc;
  PreparedStatement prepared;
  rc = connection_.statements().Prepare(
      recorded.rewritten.empty() ? recorded.statement.sql : recorded.rewritten, &prepared,
      recorded.statement.kind);
  const bool is_bound =
      prepared.get() == nullptr || BindParameters(recorded.statement, prepared).ok();
  OrderedUpdate ordered(&connection_);
  if (rc == SQLITE_OK) rc = ordered.Begin(recorded.statement, recorded.rewritten, &prepared);
  sqlite3_stmt* const stmt = prepared.get();
  if (recorded.is_prepared != (rc == SQLITE_OK)) return rc;
  if (!is_bound) return SQLITE_RANGE;
  connection_.SetWrites(recorded.writes);
  RecordedRun run(&connection_, &recorded, /*may_skip=*/recorded.reads.has_value());
  rerun->written = recorded.written;
  if (stmt != nullptr) {
    connection_.row_ids().Begin(&recorded.ids, {});
    connection_.row_watch().Begin(recorded.statement, &recorded.locks);
    const std::optional<MysqlMode>& mysql = recorded.statement.mysql;
    if (mysql.has_value()) connection_.write_watch().Begin(prepared.kind(), *mysql);
    connection_.shard_guard().Begin(recorded.statement);
    options_.running(stmt);
    while (run.rows() < recorded.max_rows && connection_.Step(stmt) == SQLITE_ROW) run.AddRow(stmt);
    options_.running(nullptr);
    connection_.shard_guard().End();
    rc = sqlite3_reset(stmt);
    if (mysql.has_value()) connection_.write_watch().End();
    connection_.row_ids().End();
    rerun->written = connection_.row_watch().End();
    if (rc == SQLITE_OK) connection_.row_watch().NoteSavepoint(recorded.statement);
    connection_.NoteRun(prepared.kind());
  }
  rerun->shows_same = run.Finish(stmt, rc) == recorded.digest;
  return rc;
}

ReplayResult Replayer::Apply(RecordedStatement& recorded) {
  if (!recorded.images.has_value()) return {};
  SEXTANT_CHECK(recorded.rerun != RecordedStatement::kAlways) << "a serializable write has images";
  RowWatch& watch = connection_.row_watch();
  if (recorded.schema_version != schema_version_) {
    std::shared_ptr<const TableKeys> table;
    for (const RowImage& image : recorded.images->rows) {
      if (const int rc = watch.Find(image.table->name, &table); rc != SQLITE_OK)
        return {.sqlite_code = rc};
      if (table->links.definition != image.table->links.definition) return {.changed = &recorded};
    }
  }
  const bool has_kept_rows = recorded.schema_version == schema_version_ &&
                             !has_passed_definition_ && !has_written_again_ &&
                             !applier_.has_moved_rows();
  const Switches::Scope switches(connection_.switches(),
                                 recorded.images->WishFor(connection_.switches()));
  connection_.switches().Apply();
  int rc = SQLITE_OK;
  if (has_kept_rows && IsPlainUpdate(*recorded.images)) {
    rc = UpdateLockedRow(recorded.images->rows[0]);
  } else {
    watch.BeginImages();
    rc = applier_.Apply(*recorded.images);
    watch.End();
  }
  if (!IsRepeatable(rc)) return {.sqlite_code = rc};
  return {.changed = rc == SQLITE_OK ? nullptr : &recorded};
}

// Long transactions mostly consist of such updates, and other writers wait for their replay. The
// lock has kept the row as it was. Unlike RowApplier, this therefore neither reads and compares the
// row nor calls the hook, and keeps its prepared statement from one row to the next.
int Replayer::UpdateLockedRow(const RowImage& image) {
  SEXTANT_CHECK(image.kind == RowImage::kUpdate && image.columns.size() == image.values.size());
  const TableKeys& table = *image.table;
  int rc = SQLITE_OK;
  if (updated_ == nullptr || updated_->table != image.table || updated_->columns != image.columns) {
    std::string sql = Text("UPDATE OR ABORT ", table.path, " SET ");
    for (const int place : image.columns) sql.append(table.plain[place].name).append("=?,");
    sql.pop_back();
    update_.Drop();
    rc = connection_.statements().Prepare(sql + table.where_row, &update_);
    updated_ = &image;
  }
  int index = 0;
  for (const Row* values : {&image.values, &image.name}) {
    for (const Value& value : *values) {
      if (rc == SQLITE_OK) rc = BindCopy(update_.get(), ++index, value);
    }
  }
  if (rc != SQLITE_OK) return rc;
  connection_.Step(update_.get());
  rc = sqlite3_reset(update_.get());
  connection_.row_watch().NoteUnchanged(image.table, image.name, {});
  return rc == SQLITE_OK && sqlite3_changes(connection_.db()) != 1 ? SQLITE_CONSTRAINT : rc;
}

}  // namespace

ReplayResult Replay(Connection& connection, TransactionRecord& record,
                    const ReplayOptions& options) {
  return Replayer(connection, options).Run(record);
}

}  // namespace sextant::sql

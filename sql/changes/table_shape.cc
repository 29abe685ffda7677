// See table_shape.h.
#include "sql/changes/table_shape.h"

#include <sqlite3.h>

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/match.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/collation/names.h"
#include "sql/sqlite/describe_table.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::changes {
namespace {

// DATA_LOSS: SQLite does not accept what it was given.
absl::Status ScratchStatus(const sql::SqliteDatabase& db, int code) {
  if (code == SQLITE_OK) return absl::OkStatus();
  const bool is_refused = code == SQLITE_ERROR || code == SQLITE_CORRUPT;
  return {is_refused ? absl::StatusCode::kDataLoss : absl::StatusCode::kResourceExhausted,
          sqlite3_errmsg(db.get())};
}

// A private database in memory with the table t(a), after the statements have run on it.
absl::StatusOr<sql::SqliteDatabase> OpenScratch(const std::vector<std::string>& statements,
                                                const sql::Row& parameters = {}) {
  sql::SqliteDatabase db;
  int code = sql::OpenSqlite(":memory:", SQLITE_OPEN_READWRITE, &db);
  if (code == SQLITE_OK) code = sql::SqliteQuery(db.get(), "CREATE TABLE t(a)").Finish();
  for (const std::string& text : statements) {
    if (code == SQLITE_OK) code = sql::SqliteQuery(db.get(), text, parameters).Finish();
  }
  RETURN_IF_ERROR(ScratchStatus(db, code));
  return db;
}

// Adds such a column to a table with a row, and reads it. That fails unless the default is
// constant. SQLite reports a default without its parentheses, and a bare word must not get any.
absl::StatusOr<sql::Value> FillOf(Affinity affinity, const std::string& expression) {
  for (const std::string& form : {Text("(", expression, "\n)"), expression}) {
    const auto db =
        OpenScratch({"INSERT INTO t VALUES(0)",
                     Text("ALTER TABLE t ADD b ", TypeWith(affinity), " DEFAULT ", form)});
    if (absl::IsDataLoss(db.status())) continue;
    RETURN_IF_ERROR(db.status());
    std::vector<sql::Row> rows;
    RETURN_IF_ERROR(
        ScratchStatus(*db, sql::SqliteQuery(db->get(), "SELECT b FROM t").Finish(&rows)));
    return rows[0][0];
  }
  return sql::Value();
}

void AddRowidAsKey(TableShape* shape) {
  std::string name = "_rowid_";
  const auto is_taken = [&name](const Column& c) { return absl::EqualsIgnoreCase(c.name, name); };
  while (std::any_of(shape->columns.begin(), shape->columns.end(), is_taken)) name += "_";
  shape->columns.insert(shape->columns.begin(), {name, "INTEGER", Affinity::kInteger, true, {}});
  for (size_t& column : shape->fields) ++column;
  shape->key = {0};
  shape->rowid_column = 0;
  shape->has_added_key = true;
}

absl::Status DescribeDefinition(const TableShape& shape, sql::TableDescription* table) {
  // SQLite is lenient with a schema that it loads, unlike with a statement that it runs.
  ASSIGN_OR_RETURN(const sql::SqliteDatabase db,
                   OpenScratch({"PRAGMA writable_schema = ON",
                                "UPDATE sqlite_schema SET name = ?1, tbl_name = ?1, sql = ?2",
                                "PRAGMA writable_schema = RESET"},
                               {shape.name, shape.sql}));
  const int code = sql::DescribeTable(db.get(), shape.name, table);
  const bool is_ordinary = table->kind == sql::TableDescription::Kind::kTable;
  const bool is_listed = table->kind != sql::TableDescription::Kind::kNone;
  if (is_ordinary || (!is_listed && code != SQLITE_OK)) return ScratchStatus(db, code);
  return absl::DataLossError("it is not an ordinary table");
}

absl::Status ReadShape(TableShape* shape) {
  sql::TableDescription table;
  RETURN_IF_ERROR(DescribeDefinition(*shape, &table));
  std::vector<size_t> told;  // for each column of `table`, its index in the shape
  std::map<int, size_t> by_place_in_key;
  for (const sql::ColumnDescription& column : table.columns) {
    told.push_back(shape->columns.size());
    if (!column.is_stored) continue;
    if (column.place_in_key > 0) by_place_in_key[column.place_in_key] = told.back();
    shape->columns.push_back({column.name, column.type, column.affinity, column.is_not_null, {}});
    if (column.default_sql.empty()) continue;
    ASSIGN_OR_RETURN(shape->columns.back().fill, FillOf(column.affinity, column.default_sql));
  }
  if (shape->columns.empty()) return absl::DataLossError("it has no columns");
  for (const auto& [place, column] : by_place_in_key) shape->key.push_back(column);

  shape->is_without_rowid = !table.has_rowid;
  if (const sql::IndexDescription* const index = table.primary_index()) {
    shape->key_index = table.has_rowid ? index->name : shape->name;
    for (const auto& [column, collation, is_descending] : index->parts) {
      if (column < 0 || !table.columns[column].is_stored) break;
      shape->key_order.push_back({told[column], sql::CollationOfSqlite(collation), is_descending});
      if (!table.has_rowid)
        shape->fields.push_back(told[column]);  // its records begin with the key
    }
  }
  for (size_t i = 0; i < shape->columns.size(); ++i) {
    if (table.has_rowid || std::ranges::count(shape->key, i) == 0) shape->fields.push_back(i);
  }
  if (table.rowid_column >= 0) shape->rowid_column = told[table.rowid_column];
  if (shape->key.empty()) AddRowidAsKey(shape);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Shape> ShapeOf(const std::string& name, const std::string& sql) {
  TableShape shape{.name = name, .sql = sql};
  if (const absl::Status read = ReadShape(&shape); !read.ok()) {
    return absl::Status(read.code(), Text("cannot read the definition of table ", name, ": ",
                                          View(read.message())));
  }
  return std::make_shared<const TableShape>(std::move(shape));
}

}  // namespace sextant::changes

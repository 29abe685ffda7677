// See statistics_sql.h.
#include "binlog-mode/engine/statistics_sql.h"

#include "binlog-mode/engine/sqlite_statement.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::binlog {
namespace {

absl::StatusOr<std::string> InsertAll(sqlite3* db, const std::string& table) {
  ASSIGN_OR_RETURN(const StatementPtr quote, Prepare(db, "SELECT quote(?)"));
  ASSIGN_OR_RETURN(const StatementPtr rows,
                   Prepare(db, Text("SELECT * FROM main.", table, " ORDER BY rowid")));
  std::string sql;
  int rc = 0;
  while ((rc = sqlite3_step(rows.get())) == SQLITE_ROW) {
    sql += sql.empty() ? Text("INSERT INTO main.", table, " VALUES") : std::string(", ");
    for (int i = 0; i < sqlite3_column_count(rows.get()); ++i) {
      sqlite3_bind_value(quote.get(), 1, sqlite3_column_value(rows.get(), i));
      if (sqlite3_step(quote.get()) != SQLITE_ROW) return SqliteError(db, "quoting a value");
      sql += Text(i == 0 ? "(" : ", ", ColumnText(quote.get(), 0));
      sqlite3_reset(quote.get());
    }
    sql += ")";
  }
  if (rc != SQLITE_DONE) return SqliteError(db, Text("reading ", table));
  return sql;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> StatisticsSql(sqlite3* db) {
  ASSIGN_OR_RETURN(const StatementPtr tables,
                   Prepare(db,
                           "SELECT name FROM main.sqlite_schema WHERE type = 'table' AND name LIKE "
                           "'sqlite!_stat%' ESCAPE '!'"));
  std::vector<std::string> all;
  int rc = 0;
  while ((rc = sqlite3_step(tables.get())) == SQLITE_ROW) {
    const std::string table(ColumnText(tables.get(), 0));
    all.push_back(Text("DELETE FROM main.", table));
    ASSIGN_OR_RETURN(std::string insert, InsertAll(db, table));
    if (!insert.empty()) all.push_back(std::move(insert));
  }
  if (rc != SQLITE_DONE) return SqliteError(db, "reading the schema");
  return all;
}

}  // namespace sextant::binlog

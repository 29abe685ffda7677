// See plain_defaults.h.
#include "backup/files/plain_defaults.h"

#include <sqlite3.h>

#include <vector>

#include "common/base/text.h"
#include "sql/schema/fills.h"
#include "sql/sqlite/newer_functions.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::backup {
namespace {

// Returns SQLite's code.
int StoreFills(sqlite3* db, const std::string& definition) {
  const schema::Table table = schema::ReadTable(definition).value_or(schema::Table());
  std::string plain = definition, name;
  for (auto column = table.columns.rbegin(); column != table.columns.rend(); ++column) {
    const std::string clause = schema::DefaultClause(*column);
    const size_t at = column->source.find(clause);
    if (!column->is_required() || at == std::string::npos) continue;
    plain.erase(column->source.data() - definition.data() + at, clause.size());
    name = schema::Quoted(column->name);
  }
  if (name.empty()) return SQLITE_OK;
  // SQLite writes all values of a row that it updates.
  const int code =
      sql::SqliteQuery(db, Text("UPDATE ", schema::Quoted(table.name), " SET ", name, " = ", name))
          .Finish();
  if (code != SQLITE_OK) return code;
  return sql::SqliteQuery(db, "UPDATE sqlite_schema SET sql = ? WHERE sql = ?", {plain, definition})
      .Finish();
}

}  // namespace

absl::Status UsePlainDefaults(const std::string& path) {
  sql::SqliteDatabase db;
  int code = sql::OpenSqlite(path, SQLITE_OPEN_READWRITE, &db, "unix");
  if (code != SQLITE_OK) return absl::UnavailableError(Text(path, ": ", sqlite3_errstr(code)));
  sql::DefineNewerFunctions(db.get());
  std::vector<sql::Row> tables;
  sql::SqliteQuery(db.get(), "SELECT sql FROM sqlite_schema WHERE type = 'table' AND instr(sql, ?)",
                   {std::string(schema::kNoDefaultMark)})
      .Finish(&tables);
  if (tables.empty()) return absl::OkStatus();
  sqlite3_db_config(db.get(), SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, nullptr);
  code = sqlite3_exec(db.get(),
                      "PRAGMA ignore_check_constraints = ON; PRAGMA writable_schema = ON; BEGIN",
                      nullptr, nullptr, nullptr);
  for (size_t i = 0; code == SQLITE_OK && i < tables.size(); ++i)
    code = StoreFills(db.get(), sql::ToText(tables[i][0]));
  if (code == SQLITE_OK) code = sql::SqliteQuery(db.get(), "COMMIT").Finish();
  if (code == SQLITE_OK) return absl::OkStatus();
  return absl::UnavailableError(
      Text("cannot store the values of added columns: ", sqlite3_errstr(code), ". ", path,
           " has all rows, but shows these values as defaults"));
}

}  // namespace sextant::backup

// See mysql_explain.h.
#include "compute-node/sql/mysql/mysql_explain.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/text.h"
#include "compute-node/sql/connection.h"
#include "compute-node/sql/mysql/catalog_tables.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::sql {
namespace {

// It takes the first pages of each level for typical ones. The result is SQLite's code.
int SampleRowCount(sqlite3* db, const std::string& table, Value* rows) {
  constexpr int kSampledLeaves = 16;
  SqliteQuery page(db,
                   "SELECT pagetype = 'leaf', ncell FROM dbstat('main') WHERE name = ? AND "
                   "pagetype <> 'overflow'",
                   {table});
  int64_t all_leaves = 1, leaves = 0, cells = 0;
  while (leaves < kSampledLeaves && page.Next()) {
    if (page.IntegerAt(0) != 0) {
      ++leaves;
      cells += page.IntegerAt(1);
    } else if (leaves == 0) {
      all_leaves *= page.IntegerAt(1) + 1;
    }
  }
  if (leaves > 0) *rows = cells * all_leaves / leaves;
  return page.code() == SQLITE_ERROR ? SQLITE_OK : page.code();
}

// `way` follows USING in a step of the plan.
const schema::Index* KeyUsed(const schema::Table& table, absl::string_view way) {
  way = absl::StripPrefix(way.substr(0, way.rfind(" (")), "COVERING ");
  if (!absl::ConsumePrefix(&way, "INDEX "))
    return absl::EndsWith(way, "PRIMARY KEY") ? table.PrimaryKey() : nullptr;
  int constraints = 0;
  for (const schema::Index& index : table.indexes) {
    if (index.is_primary() && table.RowidColumn() != nullptr) continue;
    const std::string name = index.is_in_table
                                 ? Text("sqlite_autoindex_", table.name, "_", ++constraints)
                                 : index.stored_name;
    if (name == way) return &index;
  }
  return nullptr;
}

// A step is SCAN or SEARCH, a table, and perhaps USING and a way. It has an alias in place of a
// table's name.
int CompleteStep(sqlite3* db, const schema::Database& database, Row* step) {
  const std::string detail = ToText(step->back());
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(detail, absl::MaxSplits(" USING ", 1));
  absl::string_view name = parts.first;
  const bool is_scan = absl::ConsumePrefix(&name, "SCAN ");
  const bool reads = is_scan || absl::ConsumePrefix(&name, "SEARCH ");
  const schema::Table table =
      database.LoadOrEmpty(std::string(reads ? absl::StripPrefix(name, "main.") : ""));
  const schema::Index* const key = KeyUsed(table, parts.second);
  step->push_back(key != nullptr ? Value(key->name) : Value());
  step->push_back(key != nullptr ? Value(int64_t{std::ssize(key->parts)}) : Value());
  Value& rows = step->emplace_back();
  return is_scan && !table.columns.empty() ? SampleRowCount(db, table.name, &rows) : SQLITE_OK;
}

}  // namespace

bool IsMysqlExplain(const Statement& statement) {
  return statement.sql.starts_with("EXPLAIN QUERY PLAN ") && statement.mysql.has_value() &&
         !statement.mysql->source.empty() &&
         !schema::SqlReader(statement.mysql->source).Is("EXPLAIN QUERY");
}

bool AddMysqlColumns(RequestContext& context, StatementResult* plan) {
  if (plan->is_continuation) return true;  // Its columns have been sent.
  Connection& connection = context.connection();
  plan->columns.insert(plan->columns.end(),
                       {{"key", "TEXT"}, {"key_len", "BIGINT"}, {"rows", "BIGINT"}});
  schema::Database database;
  int rc = ReadDatabase(connection, &database);
  for (size_t i = 0; rc == SQLITE_OK && i < plan->rows.size(); ++i)
    rc = CompleteStep(connection.db(), database, &plan->rows[i]);
  context.session().NoteSnapshot();
  if (rc == SQLITE_OK) return true;
  plan->rows.clear();
  return context.FailWithSqlite(rc);
}

}  // namespace sextant::sql

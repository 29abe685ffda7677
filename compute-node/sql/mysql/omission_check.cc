// See omission_check.h.
#include "compute-node/sql/mysql/omission_check.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/base/text.h"
#include "compute-node/sql/connection.h"
#include "compute-node/sql/mysql/translation.h"
#include "sql/schema/fills.h"

namespace sextant::sql {
namespace {

// `table` becomes null unless it has a required column.
bool FindRequiring(RequestContext& context, const std::string& name,
                   const mysql::TableInfo** table) {
  Connection& connection = context.connection();
  *table = connection.translator().FindCurrent(name, TranslatorState(connection));
  if (*table != nullptr && std::ranges::none_of((*table)->columns, &mysql::ColumnInfo::is_required))
    *table = nullptr;
  const int rc = connection.translator().sqlite_code();
  return rc == SQLITE_OK || context.FailWithSqlite(rc);
}

bool CheckInsertion(RequestContext& context, const mysql::TableInfo& table,
                    const schema::Insertion& insertion) {
  for (const mysql::ColumnInfo& column : table.columns) {
    if (!column.is_required || !insertion.Omits(column.name)) continue;
    return context.Fail(
        {.code = absl::StatusCode::kInvalidArgument,
         .sqlite_code = SQLITE_CONSTRAINT_NOTNULL,
         .message = Text("NOT NULL constraint failed: ", table.name, ".", column.name)});
  }
  return true;
}

}  // namespace

bool CheckOmissions(RequestContext& context, const PreparedStatement& statement) {
  Connection& connection = context.connection();
  const StatementKind& kind = statement.kind();
  const bool is_insert = kind.verb == Verb::kInsert;
  if (connection.volume_file() == nullptr || (!is_insert && kind.verb != Verb::kCreate))
    return true;
  // The facts know nothing of what an open transaction has defined.
  if (!connection.in_transaction()) {
    const int rc = connection.RefreshFacts(Connection::AsOf::kNewest);
    if (rc != SQLITE_OK) return context.FailWithSqlite(rc);
    if (!connection.facts().has_required_columns) return true;
  }
  const mysql::TableInfo* table = nullptr;
  if (is_insert) {
    if (!FindRequiring(context, kind.target.table, &table)) return false;
    if (table == nullptr) return true;
  }
  for (const auto& insertion :
       schema::InsertionsOf(sqlite3_sql(statement.get()), is_insert ? 1 : SIZE_MAX)) {
    if (!is_insert && !FindRequiring(context, insertion.table, &table)) return false;
    if (table != nullptr && !CheckInsertion(context, *table, insertion)) return false;
  }
  return true;
}

}  // namespace sextant::sql

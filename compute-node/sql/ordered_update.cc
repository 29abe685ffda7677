// See ordered_update.h.
#include "compute-node/sql/ordered_update.h"

#include <algorithm>
#include <charconv>
#include <string_view>
#include <tuple>
#include <utility>

#include "common/base/text.h"
#include "compute-node/sql/connection.h"
#include "compute-node/sql/statement_io.h"
#include "compute-node/sql/table_references.h"
#include "sql/sqlite/value_conversion.h"
#include "sql/text/lexer.h"

namespace sextant::sql {
namespace {

struct UpdateParts {
  std::string_view head;  // The head ends with the last assignment.
  std::string_view assignments;
  std::string query;  // The query gives the rowids in their order.
};

// Returns nullopt for the forms that MySQL lacks: FROM, RETURNING, and a SET that reads the table.
std::optional<UpdateParts> SplitOrderedUpdate(std::string_view sql, const std::string& table) {
  size_t target = 0, set = 0, values = 0, filter = 0, end = 0;
  bool has_order = false;
  int depth = 0;
  Lexer lexer(sql);
  for (Token token = lexer.Next(); token.kind != Token::kEnd && !token.Is(";");
       token = lexer.Next()) {
    const size_t begin = std::exchange(end, sql.size() - lexer.rest().size());
    if (token.Is("(")) ++depth;
    if (token.Is(")")) --depth;
    if (depth > 0) continue;
    if (token.IsAnyOf({"FROM", "RETURNING"})) return std::nullopt;
    if (set == 0 && token.IsAnyOf({"UPDATE", "IGNORE"})) target = end;
    if (set == 0 && token.Is("OR") && !lexer.Peek().Is("IGNORE")) return std::nullopt;
    if (token.Is("SET")) std::tie(set, values) = std::pair(begin, end);
    if (filter == 0 && token.IsAnyOf({"WHERE", "ORDER"})) filter = begin;
    has_order |= token.Is("ORDER");
  }
  if (!has_order || std::ranges::count(TableReferences(sql.substr(set, filter - set)), table) > 0)
    return std::nullopt;
  return UpdateParts{
      .head = sql.substr(0, filter),
      .assignments = sql.substr(values, filter - values),
      .query = Text("SELECT _rowid_ AS `#row` FROM ", sql.substr(target, set - target), " ",
                    sql.substr(filter, end - filter))};
}

bool CanNameRowid(sqlite3* db, const WrittenName& name) {
  int is_key = 0;
  sqlite3_table_column_metadata(db, name.schema.empty() ? nullptr : name.schema.c_str(),
                                name.table.c_str(), "_rowid_", nullptr, nullptr, nullptr, &is_key,
                                nullptr);
  return is_key != 0;
}

// The outer statement changes no row itself. But if it had the table's triggers, it would store
// their AUTOINCREMENT counters a second time. Its unused query takes the assignments' parameters.
std::string OuterStatement(Connection& connection, const UpdateParts& parts) {
  const std::string call =
      Text("SELECT sextant_update_rows(group_concat(`#row`)) FROM (", parts.query, ")");
  if (connection.has_other_schemas() ||
      !CanNameRowid(connection.db(), {.schema = "main", .table = "sqlite_sequence"})) {
    return Text(parts.head, " WHERE _rowid_ IN (", call, ")");
  }
  return Text("DELETE FROM main.sqlite_sequence WHERE _rowid_ IN (WITH `#set` AS (SELECT ",
              parts.assignments, ") ", call, ")");
}

}  // namespace

void OrderedUpdate::Install(Connection* connection) {
  constexpr int kFlags = SQLITE_UTF8 | SQLITE_DIRECTONLY;
  sqlite3_create_function(connection->db(), "sextant_update_rows", 1, kFlags, connection,
                          UpdateRows, nullptr, nullptr);
  sqlite3_create_function(connection->db(), "sextant_current_row", 0, kFlags, connection,
                          CurrentRow, nullptr, nullptr);
}

int OrderedUpdate::Begin(const Statement& statement, const std::string& rewritten,
                         PreparedStatement* outer) {
  const std::string& sql = rewritten.empty() ? statement.sql : rewritten;
  const StatementKind& kind = statement.kind;
  // The translator writes these words in one way only.
  if (kind.verb != Verb::kUpdate || !statement.mysql.has_value() ||
      sql.find(" ORDER BY ") == std::string::npos || sql.ends_with(" LIMIT 1")) {
    return SQLITE_OK;
  }
  const std::optional<UpdateParts> parts = SplitOrderedUpdate(sql, kind.target.table);
  if (!parts.has_value() || !CanNameRowid(connection_.db(), kind.target)) return SQLITE_OK;
  const auto prepare = [&](const std::string& text, PreparedStatement* prepared) {
    const int rc = connection_.statements().Prepare(text, prepared, kind);
    return rc != SQLITE_OK || BindParameters(statement, *prepared).ok() ? rc : SQLITE_RANGE;
  };
  // The inner statement never runs the query, and has it only to take the same parameters.
  int rc =
      prepare(Text(parts->head, " WHERE _rowid_ = (SELECT sextant_current_row()) AND (1 OR EXISTS(",
                   parts->query, "))"),
              &inner_);
  if (rc == SQLITE_OK) rc = prepare(OuterStatement(connection_, *parts), outer);
  if (rc == SQLITE_OK) connection_.SetOrderedUpdate(this);
  return rc;
}

void OrderedUpdate::End(bool has_succeeded) {
  if (connection_.ordered_update() != this) return;
  connection_.SetOrderedUpdate(nullptr);
  Connection::Writes writes = connection_.writes();
  writes.changes = has_succeeded ? changes_ : 0;
  connection_.SetWrites(writes);
}

// The hooks and the limits of the outer statement's step also cover the inner steps.
void OrderedUpdate::UpdateRows(sqlite3_context* context, int /*count*/, sqlite3_value** values) {
  const auto& connection = *static_cast<Connection*>(sqlite3_user_data(context));
  OrderedUpdate* const self = connection.ordered_update();
  if (self == nullptr || self->rowid_.has_value() || sqlite3_value_type(values[0]) == SQLITE_NULL)
    return;
  const std::string rowids = ToText(ValueOfArgument(values[0])) + ",";
  const char* const end = rowids.data() + rowids.size();
  for (const char* next = rowids.data(); next < end; ++next) {
    next = std::from_chars(next, end, self->rowid_.emplace()).ptr;
    sqlite3_step(self->inner_.get());
    if (const int rc = sqlite3_reset(self->inner_.get()); rc != SQLITE_OK) {
      sqlite3_result_error(context, sqlite3_errmsg(connection.db()), -1);
      return sqlite3_result_error_code(context, rc);
    }
    self->changes_ += sqlite3_changes64(connection.db());
  }
}

void OrderedUpdate::CurrentRow(sqlite3_context* context, int /*count*/,
                               sqlite3_value** /*values*/) {
  const OrderedUpdate* const self =
      static_cast<Connection*>(sqlite3_user_data(context))->ordered_update();
  if (self != nullptr && self->rowid_.has_value()) sqlite3_result_int64(context, *self->rowid_);
}

}  // namespace sextant::sql

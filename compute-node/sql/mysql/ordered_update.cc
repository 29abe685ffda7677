// See ordered_update.h.
#include "compute-node/sql/mysql/ordered_update.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "compute-node/sql/connection.h"
#include "compute-node/sql/guards/table_references.h"
#include "compute-node/sql/own_query.h"
#include "compute-node/sql/statement_io.h"
#include "sql/sqlite/statement_chance.h"
#include "sql/text/lexer.h"
#include "sql/text/quote.h"

namespace sextant::sql {
namespace {

struct UpdateParts {
  std::string_view with;    // This precedes the word UPDATE.
  std::string_view verb;    // It includes OR IGNORE.
  std::string_view target;  // The target has the table and its alias.
  std::string_view index;   // This is INDEXED BY, which applies only to the filter.
  std::vector<std::string> columns;
  std::vector<std::string_view> values;
  std::string_view filter;  // The filter has WHERE, ORDER BY and LIMIT.
};

bool SplitAssignments(std::string_view text, UpdateParts* parts) {
  for (Lexer lexer(text); lexer.Peek().kind != Token::kEnd;) {
    const Token column = lexer.Next();
    if (!column.CanBeName() || !lexer.Next().Is("=")) return false;
    const std::string_view rest = lexer.rest();
    size_t length = 0;
    int depth = 0;
    for (Token token = lexer.Next(); token.kind != Token::kEnd && (depth > 0 || !token.Is(","));
         token = lexer.Next()) {
      if (token.Is("(")) ++depth;
      if (token.Is(")")) --depth;
      length = rest.size() - lexer.rest().size();
    }
    parts->columns.push_back(column.FoldedName());
    parts->values.push_back(rest.substr(0, length));
  }
  return !parts->columns.empty();
}

// Returns nullopt for the forms that MySQL lacks: FROM, RETURNING, a list of columns in one
// assignment, and a SET that reads the table.
std::optional<UpdateParts> SplitOrderedUpdate(std::string_view sql, const std::string& table) {
  size_t verb = 0, target = 0, index = 0, set = 0, values = 0, filter = 0, end = 0;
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
    if (set == 0 && token.Is("UPDATE")) verb = begin;
    if (set == 0 && token.IsAnyOf({"UPDATE", "IGNORE"})) target = end;
    if (set == 0 && token.Is("OR") && !lexer.Peek().Is("IGNORE")) return std::nullopt;
    if (target != 0 && index == 0 && token.IsAnyOf({"INDEXED", "NOT", "SET"})) index = begin;
    if (token.Is("SET")) std::tie(set, values) = std::pair(begin, end);
    if (filter == 0 && token.IsAnyOf({"WHERE", "ORDER"})) filter = begin;
    has_order |= token.Is("ORDER");
  }
  if (!has_order || std::ranges::count(TableReferences(sql.substr(set, filter - set)), table) > 0)
    return std::nullopt;
  UpdateParts parts{.with = sql.substr(0, verb),
                    .verb = sql.substr(verb, target - verb),
                    .target = sql.substr(target, index - target),
                    .index = sql.substr(index, set - index),
                    .filter = sql.substr(filter, end - filter)};
  if (!SplitAssignments(sql.substr(values, filter - values), &parts)) return std::nullopt;
  return parts;
}

bool IsInPrimaryKey(sqlite3* db, const WrittenName& name, const std::string& column) {
  int is_key = 0;
  sqlite3_table_column_metadata(db, name.schema.empty() ? nullptr : name.schema.c_str(),
                                name.table.c_str(), column.c_str(), nullptr, nullptr, nullptr,
                                &is_key, nullptr);
  return is_key != 0;
}

bool CanNameRowid(sqlite3* db, const WrittenName& name) {
  return IsInPrimaryKey(db, name, "_rowid_");
}

// All rowids are chosen before the first row changes. Each row is read only at its turn, so it
// shows what the triggers of earlier rows have done. A join would not do: SQLite may scan an index
// for it, and meet a changed row again. The parameters keep their order.
std::string RowsQuery(const UpdateParts& parts) {
  std::string sql = Text(parts.with, " SELECT `#row`");
  for (const std::string_view value : parts.values) {
    sql += Text(", (SELECT ", value, " FROM ", parts.target, " WHERE _rowid_ = `#row`)");
  }
  return Text(sql, " FROM (WITH `#rows` AS MATERIALIZED (SELECT _rowid_ AS `#row` FROM ",
              parts.target, parts.index, " ", parts.filter, ") SELECT * FROM `#rows`)");
}

// Its parameters are the values, and then the rowid.
std::string InnerStatement(const UpdateParts& parts) {
  const auto assign = [](std::string* to, const std::string& column) {
    *to += Text(" ", QuotedName(column), " = ?");
  };
  return Text(parts.verb, parts.target, " SET", absl::StrJoin(parts.columns, ",", assign),
              " WHERE _rowid_ = ?");
}

// The outer statement changes no row itself. But if it had the table's triggers, it would store
// their AUTOINCREMENT counters a second time.
std::string OuterStatement(Connection& connection, const UpdateParts& parts) {
  constexpr char kCall[] = " WHERE _rowid_ IN (SELECT sextant_update_rows())";
  if (connection.has_other_schemas() ||
      !CanNameRowid(connection.db(), {.schema = "main", .table = "sqlite_sequence"})) {
    return Text(parts.verb, parts.target, " SET ", QuotedName(parts.columns[0]), " = NULL", kCall);
  }
  return Text("DELETE FROM main.sqlite_sequence", kCall);
}

// One row affects the next through a unique key, a trigger, a cascade, or a function with a state.
bool CanOrderMatter(sqlite3* db, const WrittenName& table, const UpdateParts& parts,
                    const std::vector<Instruction>& inner) {
  const auto is_key = [&](const std::string& column) { return IsInPrimaryKey(db, table, column); };
  const auto meets_other_rows = [](const Instruction& one) {
    return one.opcode == "NoConflict" || one.opcode == "Program" || one.opcode == "VUpdate";
  };
  const auto has_state = [](std::string_view value) {
    return value.find("mysql_last_insert_id(") != value.npos ||
           value.find("mysql_random(") != value.npos;
  };
  return std::ranges::any_of(parts.columns, is_key) ||
         std::ranges::any_of(inner, meets_other_rows) ||
         std::ranges::any_of(parts.values, has_state);
}

}  // namespace

void OrderedUpdate::Install(Connection* connection) {
  sqlite3_create_function(connection->db(), "sextant_update_rows", 0,
                          SQLITE_UTF8 | SQLITE_DIRECTONLY, connection, UpdateRows, nullptr,
                          nullptr);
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
  const std::string inner = InnerStatement(*parts);
  std::vector<Instruction> program;
  int rc = ReadProgram(connection_, inner, &program);
  if (rc != SQLITE_OK || !CanOrderMatter(connection_.db(), kind.target, *parts, program)) return rc;
  StatementCache& statements = connection_.statements();
  rc = statements.Prepare(RowsQuery(*parts), &rows_);
  if (rc == SQLITE_OK && !BindParameters(statement, rows_).ok()) rc = SQLITE_RANGE;
  if (rc == SQLITE_OK) rc = statements.Prepare(inner, &inner_, kind);
  if (rc == SQLITE_OK) rc = statements.Prepare(OuterStatement(connection_, *parts), outer, kind);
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
void OrderedUpdate::UpdateRows(sqlite3_context* context, int /*count*/,
                               sqlite3_value** /*values*/) {
  const auto& connection = *static_cast<Connection*>(sqlite3_user_data(context));
  OrderedUpdate* const self = connection.ordered_update();
  if (self == nullptr || std::exchange(self->has_begun_, true)) return;
  if (const int rc = self->UpdateEachRow(); rc != SQLITE_OK) {
    sqlite3_result_error(context, sqlite3_errmsg(connection.db()), -1);
    sqlite3_result_error_code(context, rc);
    sqlite3_reset(self->rows_.get());
  }
}

int OrderedUpdate::UpdateEachRow() {
  // SQLite reads the clock again in each step, and the triggers must see one time too.
  StatementInputs inputs;
  RepeatableRun own_run(&inputs);
  const RepeatableRun::Scope scope(CurrentRun() != nullptr ? CurrentRun() : &own_run);
  sqlite3_stmt *const rows = rows_.get(), *const inner = inner_.get();
  const int count = sqlite3_column_count(rows);
  while (sqlite3_step(rows) == SQLITE_ROW) {
    for (int i = 1; i <= count; ++i) {
      const int rc = sqlite3_bind_value(inner, i, sqlite3_column_value(rows, i % count));
      if (rc != SQLITE_OK) return rc;
    }
    sqlite3_step(inner);
    if (const int rc = sqlite3_reset(inner); rc != SQLITE_OK) return rc;
    changes_ += sqlite3_changes64(connection_.db());
  }
  return sqlite3_reset(rows);
}

}  // namespace sextant::sql

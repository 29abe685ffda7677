// See outline.h.
#include "sql/request/outline.h"

#include <utility>

#include "sql/text/statement_text.h"
#include "sql/text/table_dialect.h"

namespace sextant::sql {

void Outline(Statement* statement) {
  StatementKind& kind = statement->kind;
  if (kind.is_classified) return;
  TrimSql(&statement->sql);
  const bool is_call = statement->step != nullptr || statement->lock_call != nullptr;
  if (is_call || (statement->mysql.has_value() && statement->mysql->is_definition)) {
    const bool may_change = statement->step == nullptr;  // a step's router knows what it does
    kind = {.verb = is_call ? Verb::kCall : Verb::kAlter,
            .may_change = may_change,
            .may_commit = false,
            .may_roll_back = false,
            .needs_writer = may_change,
            .is_classified = true};
    return;
  }
  std::vector<LockingClause> locking = std::move(kind.locking);  // its sender has taken them off
  kind = Classify(statement->sql);
  if (kind.verb == Verb::kCreate) statement->sql = WithOwnDialect(std::move(statement->sql));
  if (statement->is_script ||
      (kind.verb != Verb::kSelect && kind.verb != Verb::kExplain && !kind.changes_rows()))
    return;
  if (locking.empty()) {
    locking = TakeLockingClauses(&statement->sql);
    if (!locking.empty() && locking[0].offset < kind.target.end) kind = Classify(statement->sql);
  }
  kind.locking = std::move(locking);
}

std::vector<StatementKind> OutlineAll(Request* request) {
  std::vector<StatementKind> kinds;
  for (Statement& statement : request->statements) {
    Outline(&statement);
    kinds.push_back(statement.kind);
  }
  return kinds;
}

void ReplaceSql(Statement* statement, std::string sql) {
  statement->sql = std::move(sql);
  statement->kind = {};
  Outline(statement);
}

StatementKind KindOfWhole(const Statement& statement) {
  return statement.is_script ? ClassifyScript(statement.sql) : statement.kind;
}

}  // namespace sextant::sql

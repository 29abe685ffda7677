// See parser.h: INSERT, REPLACE, UPDATE and DELETE.
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "frontend/dialect/parser.h"

namespace sextant::mysql {
namespace {

std::string_view ParseModifier(Cursor& in) {
  while (!in.AcceptAny({"LOW_PRIORITY", "HIGH_PRIORITY", "DELAYED", "QUICK"}).empty()) continue;
  return in.AcceptAny({"IGNORE", "OR IGNORE", "OR REPLACE", "OR ABORT", "OR FAIL", "OR ROLLBACK"});
}

std::optional<Expr> ParseWhere(Cursor& in) {
  return in.Accept("WHERE") ? std::optional(ParseExpression(in)) : std::nullopt;
}

std::vector<ResultColumn> ParseReturning(Cursor& in) {
  return in.Accept("RETURNING") ? ParseResultColumns(in) : std::vector<ResultColumn>();
}

// In MySQL's order or in SQLite's. A join takes only WHERE.
Filter ParseFilter(Cursor& in, bool is_join) {
  Filter filter{.where = ParseWhere(in)};
  if (is_join) return filter;
  Limits& limits = filter.limits = ParseLimits(in);
  filter.returning = ParseReturning(in);
  if (limits.order.empty() && !limits.limit.has_value()) limits = ParseLimits(in);
  return filter;
}

Expr ParseTarget(Cursor& in) {
  Expr column{.kind = Expr::kColumn, .text = in.ExpectName()};
  while (in.Accept(".")) column.table = std::exchange(column.text, in.ExpectName());
  return column;
}

std::vector<Assignment> ParseAssignments(Cursor& in) {
  std::vector<Assignment> all;
  do {
    Expr target = in.Is("(") ? ParseOperand(in) : ParseTarget(in);
    if (!in.Accept(":=")) in.Expect("=");
    all.push_back({std::move(target), ParseExpression(in)});
  } while (in.Accept(","));
  return all;
}

Update ParseUpdate(Cursor& in, With with) {
  Update update{
      .with = std::move(with), .modifier = ParseModifier(in), .sources = ParseSources(in)};
  in.Expect("SET");
  update.assignments = ParseAssignments(in);
  if (in.Accept("FROM")) update.from = ParseSources(in);
  update.filter = ParseFilter(in, update.is_join());
  return update;
}

Delete ParseDelete(Cursor& in, With with) {
  Delete deletion{.with = std::move(with)};
  // Only a foreign key could fail, and that stays an error.
  const std::string_view modifier = ParseModifier(in);
  deletion.ignores_errors = modifier == "IGNORE";
  if (modifier.starts_with("OR")) in.Refuse("DELETE with OR", "leave it out");
  const bool has_from = in.Accept("FROM");
  if (!has_from || in.Is("USING", 1) || in.Is(",", 1) || in.Is(". *", 1)) {
    do {
      std::string_view& target = deletion.targets.emplace_back(in.ExpectName());
      if (!in.Accept(". *") && in.Accept(".")) target = in.ExpectName();
    } while (in.Accept(","));
    in.Expect(has_from ? "USING" : "FROM");
  }
  deletion.sources = ParseSources(in);
  deletion.filter = ParseFilter(in, !deletion.targets.empty());
  return deletion;
}

Upsert ParseConflict(Cursor& in) {
  Upsert upsert;
  if (in.Accept("(")) {
    upsert.key = ParseOrderings(in);
    in.Expect(")");
    upsert.key_condition = ParseWhere(in);
  }
  if (in.Accept("DO NOTHING")) return upsert;
  in.Expect("DO UPDATE SET");
  upsert.assignments = ParseAssignments(in);
  upsert.where = ParseWhere(in);
  return upsert;
}

// What follows the rows.
void FinishInsert(Cursor& in, Insert* insert) {
  if (in.Accept("AS")) insert->row_alias = in.ExpectName();
  if (in.Is("("))
    in.Refuse("a list of names for the new row", "write alias.column or VALUES(column)");
  if (in.Accept("ON DUPLICATE KEY UPDATE")) {
    insert->upserts.push_back({.assignments = ParseAssignments(in), .is_on_duplicate_key = true});
  } else {
    while (in.Accept("ON CONFLICT")) insert->upserts.push_back(ParseConflict(in));
  }
  insert->returning = ParseReturning(in);
  in.ExpectEnd();
}

Insert ParseInsert(Cursor& in, With with) {
  Insert insert{.with = std::move(with), .replaces = in.Accept("REPLACE")};
  if (!insert.replaces) in.Expect("INSERT");
  const bool is_tools_copy = in.Is("LOW_PRIORITY IGNORE");
  insert.modifier = ParseModifier(in);
  in.Accept("INTO");
  in.ResolveDatabase();
  Source& table = insert.table = {.name = in.ExpectName()};
  if (in.Accept(".")) table.database = std::exchange(table.name, in.ExpectName());
  if (in.Accept("AS")) table.alias = in.ExpectName();
  if (!in.Accept("( )") && !IsAtSelect(in) && in.Accept("(")) {
    do {
      insert.columns.push_back(ParseTarget(in).text);
    } while (in.Accept(","));
    in.Expect(")");
  }
  if (!in.AcceptAny({"VALUES", "VALUE"}).empty()) {
    ParseRows(in, &insert);
    return insert;
  }
  if (in.Accept("SET")) {
    insert.columns.clear();
    insert.rows.emplace_back();
    for (Assignment& one : ParseAssignments(in)) {
      insert.columns.push_back(one.target.text);
      insert.rows[0].push_back(std::move(one.value));
    }
  } else if (!in.Accept("DEFAULT VALUES")) {
    // SQLite would take the ON of an upsert for a join's.
    std::optional<Expr>& where = insert.select.emplace(ParseSelect(in)).cores.back().where;
    // pt-online-schema-change copies in this form, and relies on MySQL's warning for any row that
    // is left out and is no duplicate. SQLite's IGNORE would drop such a row silently.
    if (is_tools_copy && !in.Is("ON")) {
      insert.modifier = {};
      insert.upserts.emplace_back();
    }
    if ((is_tools_copy || in.Is("ON")) && !where.has_value())
      where = Expr{.kind = Expr::kBoolean, .text = "TRUE"};
  }
  FinishInsert(in, &insert);
  return insert;
}

}  // namespace

void ParseRows(Cursor& cursor, Insert* insert) {
  insert->rows.clear();
  do {
    cursor.Accept("ROW");
    cursor.Expect("(");
    insert->rows.push_back(cursor.Is(")") ? std::vector<Expr>() : ParseExpressions(cursor));
    cursor.Expect(")");
    insert->has_more_rows = cursor.Accept(",");
  } while (insert->has_more_rows && cursor.is_short());
  if (!insert->has_more_rows) FinishInsert(cursor, insert);
}

bool IsAtDataStatement(Cursor& cursor) {
  return IsAtSelect(cursor) || cursor.IsAny({"INSERT", "REPLACE", "UPDATE", "DELETE"});
}

Tree ParseDataStatement(Cursor& cursor) {
  With with = ParseWith(cursor);
  const auto at_end = [&](Tree tree) {
    cursor.ExpectEnd();
    return tree;
  };
  if (IsAtSelect(cursor)) return at_end(ParseSelect(cursor, std::move(with)));
  if (cursor.Accept("UPDATE")) return at_end(ParseUpdate(cursor, std::move(with)));
  if (cursor.Accept("DELETE")) return at_end(ParseDelete(cursor, std::move(with)));
  return ParseInsert(cursor, std::move(with));
}

}  // namespace sextant::mysql

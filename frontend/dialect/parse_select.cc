// See parser.h: queries.
#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/text.h"
#include "frontend/dialect/parser.h"
#include "frontend/dialect/variables.h"

namespace sextant::mysql {
namespace {

// Both MySQL and SQLite reserve these, or they are operators.
constexpr std::string_view kReserved[] = {
    "ALL",    "AND",       "AS",     "BETWEEN", "CASE",   "COLLATE", "DEFAULT",   "DISTINCT",
    "ELSE",   "ESCAPE",    "EXCEPT", "EXISTS",  "FROM",   "GROUP",   "HAVING",    "IN",
    "INSERT", "INTERSECT", "INTO",   "IS",      "ISNULL", "JOIN",    "LIKE",      "LIMIT",
    "NOT",    "NOTNULL",   "NULL",   "ON",      "OR",     "ORDER",   "RETURNING", "SELECT",
    "SET",    "THEN",      "UNION",  "UPDATE",  "USING",  "VALUES",  "WHEN",      "WHERE"};

// [AS] name
std::optional<std::string_view> ParseAlias(Cursor& in) {
  if (in.Accept("AS")) return in.ExpectName();
  const Token& token = in.Peek();
  if ((!token.IsName() && token.kind != Token::kText) || IsReserved(token) ||
      in.IsAny({"LEFT", "RIGHT", "FULL", "INNER", "CROSS", "NATURAL", "STRAIGHT_JOIN", "FOR",
                "LOCK IN", "USE INDEX", "USE KEY", "FORCE INDEX", "FORCE KEY", "IGNORE INDEX",
                "IGNORE KEY", "INDEXED", "WITH", "PARTITION ("}) ||
      (in.Is("WINDOW") && in.Is("AS", 2))) {
    return std::nullopt;
  }
  return in.ExpectName();
}

// MySQL's hints change no result, so they are dropped.
void ParseIndexHints(Cursor& in, Source* source) {
  if (in.Accept("INDEXED BY")) source->indexed_by = in.ExpectName();
  if (in.Accept("NOT INDEXED")) source->indexed_by = "";
  while (!in.AcceptAny({"USE", "FORCE", "IGNORE"}).empty()) {
    if (!in.Accept("KEY")) in.Expect("INDEX");
    in.AcceptAny({"FOR JOIN", "FOR ORDER BY", "FOR GROUP BY"});
    if (!in.Accept("( )")) in.ExpectNames();
  }
}

void BindSessionValues(Cursor& in, Source* source) {
  if (!EqualsIgnoringCase(source->database, "information_schema") ||
      !EqualsIgnoringCase(source->name, "USER_PRIVILEGES")) {
    return;
  }
  for (const Hidden& value :
       {Hidden{Fact::kUser}, Hidden{Fact::kVariable, std::string(kOwnPrivileges)}}) {
    source->session_values.push_back({.kind = Expr::kParameter,
                                      .slot = static_cast<uint32_t>(in.AddHidden(value)),
                                      .text = "USER_PRIVILEGES"});
  }
}

Source ParseSource(Cursor& in) {
  const Cursor::Level level(in);
  Source source;
  if (in.Is("LATERAL (")) in.Refuse("LATERAL", "use a correlated subquery among the columns");
  if (in.Is("JSON_TABLE (")) in.Refuse("JSON_TABLE", "use json_each()");
  if (in.Accept("(")) {
    if (in.IsAny({"SELECT", "WITH", "VALUES"})) {
      source.select = std::make_shared<Select>(ParseSelect(in));
    } else {
      source.nested = ParseSources(in);
      const Source& first = source.nested[0];
      if (source.nested.size() == 1 && first.select != nullptr && first.alias.empty()) {
        source.select = std::make_shared<Select>(ParseSelectAfter(in, {.nested = first.select}));
        source.nested.clear();
      }
    }
    in.Expect(")");
  } else {
    if (IsReserved(in.Peek())) in.FailExpected("a table");
    in.ResolveDatabase();
    source.name = in.ExpectName();
    if (in.Accept(".")) source.database = std::exchange(source.name, in.ExpectName());
    BindSessionValues(in, &source);
    if (in.Accept("(")) {
      source.arguments = in.Is(")") ? std::vector<Expr>() : ParseExpressions(in);
      in.Expect(")");
    }
  }
  if (in.Is("PARTITION (")) in.Refuse("PARTITION", "tables have no partitions");
  source.alias = ParseAlias(in).value_or("");
  if (source.select != nullptr && in.Is("(")) source.columns = in.ExpectNames();
  ParseIndexHints(in, &source);
  return source;
}

// SQLite's CROSS JOIN keeps the order of its tables, as STRAIGHT_JOIN does.
std::string_view ParseJoin(Cursor& in) {
  if (in.Accept("STRAIGHT_JOIN")) return "CROSS JOIN";
  return in.AcceptAny({",", "JOIN", "INNER JOIN", "CROSS JOIN", "LEFT JOIN", "LEFT OUTER JOIN",
                       "RIGHT JOIN", "RIGHT OUTER JOIN", "FULL JOIN", "FULL OUTER JOIN"});
}

// A comma binds more loosely than JOIN in MySQL, and not in SQLite. That shows in a RIGHT JOIN.
std::vector<Source> WithRightJoinsEnclosed(std::vector<Source> sources) {
  const auto is_right = [](const Source& one) { return one.join.starts_with("RIGHT"); };
  if (std::ranges::none_of(sources, is_right)) return sources;
  std::vector<Source> all;
  for (auto begin = sources.begin(), end = begin; begin != sources.end(); begin = end) {
    end = std::ranges::find(begin + 1, sources.end(), ",", &Source::join);
    const bool is_enclosed =
        !all.empty() && !begin->on.has_value() && std::any_of(begin, end, is_right);
    if (is_enclosed) all.push_back({.join = std::exchange(begin->join, {})});
    std::move(begin, end, std::back_inserter(is_enclosed ? all.back().nested : all));
  }
  return all;
}

void ParseInto(Cursor& in, Select* select) {
  if (!in.Accept("INTO")) return;
  do {
    if (in.Peek().kind != Token::kVariable) {
      in.Refuse("SELECT ... INTO a file", "write the rows in your program");
    }
    select->into.push_back(in.Take().text);
  } while (in.Accept(","));
}

SelectCore ParseCore(Cursor& in, Select* select) {
  SelectCore core;
  if (in.Accept("(")) {
    core.nested = std::make_shared<Select>(ParseSelect(in));
    in.Expect(")");
    return core;
  }
  if (in.Accept("VALUES")) {
    do {
      in.Accept("ROW");
      in.Expect("(");
      core.rows.push_back(ParseExpressions(in));
      in.Expect(")");
    } while (in.Accept(","));
    return core;
  }
  in.Expect("SELECT");
  for (std::string_view option = "ALL"; !option.empty();) {
    option = in.AcceptAny({"ALL", "DISTINCT", "DISTINCTROW", "SQL_CALC_FOUND_ROWS", "SQL_NO_CACHE",
                           "SQL_CACHE", "SQL_BUFFER_RESULT", "SQL_SMALL_RESULT", "SQL_BIG_RESULT",
                           "HIGH_PRIORITY", "STRAIGHT_JOIN"});
    core.is_distinct |= option.starts_with("DISTINCT");
    select->counts_rows |= option == "SQL_CALC_FOUND_ROWS";
  }
  core.columns = ParseResultColumns(in);
  ParseInto(in, select);
  if (!in.Accept("FROM DUAL") && in.Accept("FROM")) core.from = ParseSources(in);
  if (in.Accept("WHERE")) core.where = ParseExpression(in);
  if (in.Accept("GROUP BY")) core.group = ParseExpressions(in);
  if (in.Is("WITH ROLLUP")) in.Refuse("WITH ROLLUP", "add the totals with UNION ALL");
  if (in.Accept("HAVING")) core.having = ParseExpression(in);
  for (bool has_more = in.Accept("WINDOW"); has_more; has_more = in.Accept(",")) {
    const std::string_view name = in.ExpectName();
    in.Expect("AS (");
    core.windows.emplace_back(ParseWindow(in)).name = name;
    in.Expect(")");
  }
  return core;
}

void ParseLocking(Cursor& in, Select* select) {
  for (std::string_view words;
       !(words = in.AcceptAny({"FOR UPDATE", "FOR SHARE", "LOCK IN SHARE MODE"})).empty();) {
    select->locking += words == "FOR UPDATE" ? " FOR UPDATE" : " FOR SHARE";
    for (const char* lead = in.Accept("OF") ? " OF " : nullptr; lead != nullptr;
         lead = in.Accept(",") ? ", " : nullptr) {
      select->locking += Text(lead, QuoteName(in.ExpectTableName()));
    }
    if (in.Is("WAIT")) in.Refuse("WAIT", "set innodb_lock_wait_timeout");
    const std::string_view option = in.AcceptAny({"NOWAIT", "SKIP LOCKED"});
    if (!option.empty()) select->locking += Text(" ", option);
  }
}

// A clause behind a query in parentheses belongs to that query.
void MoveLockingInward(Select* select) {
  std::shared_ptr<const Select>& nested = select->cores.back().nested;
  if (nested == nullptr || select->locking.empty()) return;
  Select inner = *nested;
  inner.locking += std::exchange(select->locking, {});
  MoveLockingInward(&inner);
  nested = std::make_shared<Select>(std::move(inner));
}

// Everything after the first operand.
Select FinishSelect(Cursor& in, Select select) {
  for (;;) {
    const std::string_view all = in.AcceptAny({"INTERSECT ALL", "EXCEPT ALL"});
    if (!all.empty()) in.Refuse(all, "leave out ALL, or number the rows with ROW_NUMBER()");
    const std::string_view compound = in.AcceptAny({"UNION ALL", "UNION", "INTERSECT", "EXCEPT"});
    if (compound.empty()) break;
    in.Accept("DISTINCT");
    SelectCore core = ParseCore(in, &select);
    core.compound = compound;
    select.cores.push_back(std::move(core));
  }
  select.limits = ParseLimits(in);
  ParseInto(in, &select);
  ParseLocking(in, &select);
  MoveLockingInward(&select);
  ParseInto(in, &select);
  return select;
}

}  // namespace

bool IsReserved(const Token& token) {
  return std::any_of(std::begin(kReserved), std::end(kReserved),
                     [&](std::string_view word) { return token.Is(word); });
}

bool IsAtSelect(Cursor& cursor) {
  size_t ahead = 0;
  while (cursor.Is("(", ahead)) ++ahead;
  return cursor.Is("SELECT", ahead) || cursor.Is("WITH", ahead) || cursor.Is("VALUES", ahead);
}

Select ParseSelect(Cursor& cursor) {
  const Cursor::Level level(cursor);
  return ParseSelect(cursor, ParseWith(cursor));
}

Select ParseSelect(Cursor& cursor, With with) {
  Select select{.with = std::move(with)};
  SelectCore first = ParseCore(cursor, &select);
  select.cores.push_back(std::move(first));
  return FinishSelect(cursor, std::move(select));
}

Select ParseSelectAfter(Cursor& cursor, SelectCore first) {
  return FinishSelect(cursor, {.cores = {std::move(first)}});
}

With ParseWith(Cursor& cursor) {
  if (!cursor.Accept("WITH")) return {};
  With with{.is_recursive = cursor.Accept("RECURSIVE")};
  do {
    CommonTable& table = with.tables.emplace_back(CommonTable{.name = cursor.ExpectName()});
    if (cursor.Is("(")) table.columns = cursor.ExpectNames();
    cursor.Expect("AS");
    table.materialized = cursor.AcceptAny({"MATERIALIZED", "NOT MATERIALIZED"});
    cursor.Expect("(");
    table.select = std::make_shared<Select>(ParseSelect(cursor));
    cursor.Expect(")");
  } while (cursor.Accept(","));
  return with;
}

Limits ParseLimits(Cursor& cursor) {
  Limits limits;
  if (cursor.Accept("ORDER BY")) limits.order = ParseOrderings(cursor);
  if (!cursor.Accept("LIMIT")) return limits;
  limits.limit = ParseExpression(cursor);
  const std::string_view before = cursor.AcceptAny({",", "OFFSET"});
  if (!before.empty()) limits.offset = ParseExpression(cursor);
  if (before == ",") std::swap(limits.limit, limits.offset);
  return limits;
}

std::vector<Ordering> ParseOrderings(Cursor& cursor) {
  std::vector<Ordering> order;
  do {
    order.push_back({ParseExpression(cursor), cursor.AcceptAny({"ASC", "DESC"}),
                     cursor.AcceptAny({"NULLS FIRST", "NULLS LAST"})});
  } while (cursor.Accept(","));
  return order;
}

Window ParseWindow(Cursor& cursor) {
  Window window;
  if (!cursor.IsAny({")", "PARTITION", "ORDER", "ROWS", "RANGE", "GROUPS"})) {
    window.base = cursor.ExpectName();
  }
  if (cursor.Accept("PARTITION BY")) window.partition = ParseExpressions(cursor);
  if (cursor.Accept("ORDER BY")) window.order = ParseOrderings(cursor);
  while (!cursor.AtEnd() && !cursor.Is(")")) {
    const std::string_view words =
        cursor.AcceptAny({"ROWS", "RANGE", "GROUPS", "BETWEEN", "AND", "UNBOUNDED", "PRECEDING",
                          "FOLLOWING", "CURRENT ROW", "EXCLUDE", "NO OTHERS", "GROUP", "TIES"});
    window.frame.push_back(words.empty() ? ParseExpression(cursor)
                                         : Expr{.kind = Expr::kVerbatim, .text = words});
  }
  return window;
}

std::vector<ResultColumn> ParseResultColumns(Cursor& cursor) {
  std::vector<ResultColumn> columns;
  do {
    const size_t begin = cursor.offset();
    ResultColumn& column = columns.emplace_back();
    column.value = cursor.Accept("*") ? Expr{.kind = Expr::kStar} : ParseExpression(cursor);
    column.source = cursor.SourceFrom(begin);
    if (column.value.kind != Expr::kStar) column.alias = ParseAlias(cursor);
  } while (cursor.Accept(","));
  return columns;
}

std::vector<Source> ParseSources(Cursor& cursor) {
  std::vector<Source> sources;
  std::string_view join;
  bool is_natural = false;
  do {
    Source& source = sources.emplace_back(ParseSource(cursor));
    source.join = join;
    source.is_natural = is_natural;
    if (!join.empty() && !cursor.Is("ON DUPLICATE KEY") && !cursor.Is("ON CONFLICT") &&
        cursor.Accept("ON")) {
      source.on = ParseExpression(cursor);
    } else if (cursor.Is("USING (") && cursor.Accept("USING")) {
      source.using_columns = cursor.ExpectNames();
    }
    is_natural = cursor.Accept("NATURAL");
    join = ParseJoin(cursor);
  } while (!join.empty());
  if (is_natural) cursor.FailExpected("JOIN");
  return WithRightJoinsEnclosed(std::move(sources));
}

}  // namespace sextant::mysql

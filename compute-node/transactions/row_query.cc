// See row_query.h.
#include "compute-node/transactions/row_query.h"

#include <initializer_list>

#include "common/base/text.h"
#include "sql/text/lexer.h"

namespace sextant::sql {
namespace {

struct Clause {
  std::string_view text;
  bool has_parameters = false;
};

// Reads up to the first of `ends` that stands outside parentheses.
Clause TakeClause(Lexer* lexer, std::initializer_list<std::string_view> ends) {
  Clause clause{.text = lexer->rest()};
  int depth = 0;
  for (Lexer ahead = *lexer;; *lexer = ahead) {
    const Token token = ahead.Next();
    if (token.kind == Token::kEnd || token.Is(";") || (depth == 0 && token.IsAnyOf(ends))) break;
    if (token.Is("(")) ++depth;
    if (token.Is(")")) --depth;
    clause.has_parameters |= token.kind == Token::kParameter;
  }
  clause.text.remove_suffix(lexer->rest().size());
  return clause;
}

// "[main.]table [[AS] alias]" gives the table.
std::optional<std::string> OnlyTable(std::string_view from) {
  Lexer lexer(from);
  Token name = lexer.Next();
  if (lexer.Take(".")) name = lexer.Next();
  lexer.Take("AS");
  if (lexer.Peek().CanBeName()) lexer.Next();
  if (!name.CanBeName() || lexer.Next().kind != Token::kEnd) return std::nullopt;
  return name.FoldedName();
}

}  // namespace

std::optional<RowQuery> RowQueryOf(std::string_view sql) {
  Lexer lexer(sql);
  if (!lexer.Take("SELECT")) return std::nullopt;
  const Clause columns = TakeClause(&lexer, {"FROM"});
  if (!lexer.Take("FROM")) return std::nullopt;
  const Clause from = TakeClause(&lexer, {"WHERE", "GROUP", "HAVING", "ORDER", "LIMIT"});
  const std::optional<std::string> table = OnlyTable(from.text);
  if (!table.has_value()) return std::nullopt;
  const Clause where =
      TakeClause(&lexer, {"GROUP", "HAVING", "ORDER", "LIMIT", "UNION", "INTERSECT", "EXCEPT"});
  const Clause order = TakeClause(&lexer, {"LIMIT", "UNION", "INTERSECT", "EXCEPT"});
  const Clause limit = TakeClause(&lexer, {"UNION", "INTERSECT", "EXCEPT"});
  if (lexer.Peek().IsAnyOf({"UNION", "INTERSECT", "EXCEPT"})) return std::nullopt;
  const std::string rows = Text("_rowid_ FROM", from.text, where.text);
  if (!columns.has_parameters && !order.has_parameters && limit.text.empty()) {
    return RowQuery{*table, "SELECT " + rows};
  }
  // The order may refer to the columns, and parameters must keep their numbers.
  return RowQuery{*table, Text("SELECT", columns.text, ", ", rows, order.text, limit.text)};
}

}  // namespace sextant::sql

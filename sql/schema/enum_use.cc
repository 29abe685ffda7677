// See enum_use.h.
#include "sql/schema/enum_use.h"

#include <set>
#include <string_view>

#include "common/base/text.h"

namespace sextant::schema {
namespace {

std::set<std::string_view> ExpressionsOf(const Table& table) {
  std::set<std::string_view> all;
  const auto add = [&](const Expression& one) {
    all.insert(one.mysql.empty() ? one.sql : one.mysql);
  };
  for (const Column& column : table.columns) add(column.generated);
  for (const Check& check : table.checks) add(check.condition);
  for (const Index& index : table.indexes) {
    for (const KeyPart& part : index.parts) add(part.expression);
  }
  return all;
}

bool IsArithmetic(const sql::Token& token) {
  return token.IsAnyOf({"+", "-", "*", "/", "%", "DIV", "MOD"});
}

bool IsComparing(const sql::Token& token) {
  return token.IsAnyOf({"(", "NOT", "IN", "BETWEEN"}) ||
         (token.kind == sql::Token::kSymbol &&
          token.text.find_first_not_of("<>=!") == std::string_view::npos);
}

// Both tokens are its nearest neighbours, apart from the operators of a comparison.
bool AsksForNumber(const sql::Token& last, SqlReader next) {
  while (IsComparing(next.Peek())) next.Take();
  return IsArithmetic(last) || last.kind == sql::Token::kNumber || IsArithmetic(next.Peek()) ||
         next.Peek().kind == sql::Token::kNumber ||
         !next.AcceptAny({"AS SIGNED", "AS UNSIGNED", "AS DECIMAL", "AS DOUBLE"}).empty();
}

}  // namespace

absl::Status CheckEnumUse(const Table& before, const Table& after) {
  std::set<std::string> names;
  for (const Column& column : after.columns) {
    if (column.type.family == Family::kEnum) names.insert(Lower(column.name));
  }
  const std::set<std::string_view> known = ExpressionsOf(before);
  for (const std::string_view expression : ExpressionsOf(after)) {
    if (names.empty() || known.contains(expression)) continue;
    sql::Token last;
    for (SqlReader in(expression); !in.AtEnd();) {
      const sql::Token token = in.Take();
      const bool is_enum = token.kind != sql::Token::kString && !in.Is("(") &&
                           names.contains(Lower(Unquoted(token)));
      if (is_enum && AsksForNumber(last, in)) {
        return Unsupported(Text("the ENUM ", token.text, " as a number in a definition"),
                           "compare it with its values, as in CASE");
      }
      if (token.Is("(") || !IsComparing(token)) last = token;
    }
  }
  return absl::OkStatus();
}

}  // namespace sextant::schema

// See table_dialect.h.
#include "sql/text/table_dialect.h"

#include <optional>
#include <utility>

#include "common/base/text.h"
#include "sql/text/lexer.h"

namespace sextant::sql {
namespace {

// Earlier releases put each column of MySQL's dialect on a line, after two spaces, in backticks.
bool HasEarlierLayout(std::string_view create) {
  return create.find("\n  `") != std::string_view::npos;
}

// The blanks and comments between the name and the columns. nullopt: there is no such place.
std::optional<std::string_view> PlaceOfMark(std::string_view create) {
  Lexer lexer(create);
  if (!lexer.Take("CREATE")) return std::nullopt;
  if (!lexer.Take("TEMP")) lexer.Take("TEMPORARY");
  if (!lexer.Take("TABLE")) return std::nullopt;
  for (Token token = lexer.Next(); token.kind != Token::kEnd && !token.Is("AS");
       token = lexer.Next()) {
    const Token next = lexer.Peek();
    if (next.Is("(")) return std::string_view(lexer.rest().data(), next.text.data());
  }
  return std::nullopt;
}

std::optional<Dialect> MarkedDialect(std::string_view place) {
  for (const Dialect dialect : {Dialect::kSqlite, Dialect::kMysql}) {
    if (place.find(MarkOf(dialect)) != std::string_view::npos) return dialect;
  }
  return std::nullopt;
}

}  // namespace

std::string_view MarkOf(Dialect dialect) {
  return dialect == Dialect::kMysql ? "/*dialect mysql*/" : "/*dialect sqlite*/";
}

Dialect DialectOf(std::string_view create) {
  const std::optional<std::string_view> place = PlaceOfMark(create);
  if (!place.has_value()) return Dialect::kSqlite;
  return MarkedDialect(*place).value_or(HasEarlierLayout(create) ? Dialect::kMysql
                                                                 : Dialect::kSqlite);
}

std::string WithDialect(std::string create, Dialect dialect) {
  if (dialect == Dialect::kSqlite && !HasEarlierLayout(create)) return create;
  const std::optional<std::string_view> place = PlaceOfMark(create);
  if (!place.has_value() || MarkedDialect(*place).has_value()) return create;
  const size_t parenthesis = place->data() + place->size() - create.data();
  return create.insert(parenthesis, Text(MarkOf(dialect), " "));
}

// Only Sextant writes these comments, or a collation in backticks. Such a text is from a dump.
std::string WithOwnDialect(std::string statement) {
  for (const char* sign : {"/*mysql ", " COLLATE `"}) {
    if (statement.find(sign) != std::string::npos) return statement;
  }
  return WithDialect(std::move(statement), Dialect::kSqlite);
}

}  // namespace sextant::sql

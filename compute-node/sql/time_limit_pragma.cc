// See time_limit_pragma.h.
#include "compute-node/sql/time_limit_pragma.h"

#include <string>

#include "absl/strings/numbers.h"
#include "sql/text/lexer.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {

std::optional<TimeLimitPragma> TakeTimeLimitPragma(std::string_view* sql) {
  Lexer lexer(*sql);
  if (!lexer.Take("PRAGMA")) return std::nullopt;
  Token name = lexer.Next();
  if (lexer.Take(".")) name = lexer.Next();
  if (!name.Unquoted().Is("MAX_EXECUTION_TIME")) return std::nullopt;
  TakeStatement(sql);
  TimeLimitPragma pragma;
  const bool has_parentheses = lexer.Take("(");
  if (has_parentheses || lexer.Take("=")) {
    const std::string value(lexer.Next().Unquoted().text);
    const bool is_valid =
        absl::SimpleAtoi(value, &pragma.milliseconds) && (!has_parentheses || lexer.Take(")"));
    pragma.kind = is_valid ? TimeLimitPragma::kSet : TimeLimitPragma::kInvalid;
  }
  if (lexer.Peek().kind != Token::kEnd && !lexer.Take(";")) pragma.kind = TimeLimitPragma::kInvalid;
  return pragma;
}

}  // namespace sextant::sql

// See redact.h.
#include "sql/text/redact.h"

#include <utility>

#include "common/base/utf8.h"
#include "sql/text/lexer.h"

namespace sextant::sql {
namespace {

// The tokens before the current one.
struct Context {
  Token first;  // of the statement
  Token previous;
  Token before_previous;
  bool is_in_column_list = false;  // of INSERT INTO table (...)

  bool IsAfterTableKeyword() const {
    if (previous.Is("FROM")) return !before_previous.Is("DISTINCT");  // a IS DISTINCT FROM b
    if (previous.Is("INTO")) return !first.Is("VACUUM");
    return previous.IsAnyOf({"JOIN", "UPDATE", "TABLE", "INDEX", "VIEW", "TRIGGER"});
  }

  void Advance(const Token& token) {
    if (token.IsAnyOf({"(", ")"})) {
      is_in_column_list = token.Is("(") && before_previous.Is("INTO") && !first.Is("VACUUM");
    }
    if (first.kind == Token::kEnd || previous.Is(";")) first = token;
    before_previous = previous;
    previous = token;
  }
};

bool MayBeValue(const Token& token, const Context& context, const Lexer& rest) {
  const Token& previous = context.previous;
  if (token.kind == Token::kSymbol) return false;
  if (token.kind == Token::kParameter) return token.text[0] == '?' || token.text.back() == ')';
  if (token.kind != Token::kWord && token.kind != Token::kQuotedName) return true;
  // In these two places SQLite takes any name as a string.
  if (context.first.Is("PRAGMA") && previous.IsAnyOf({"=", "("})) return true;
  if (previous.Is("DEFAULT")) return !token.IsAnyOf({"VALUES", "NULL"});
  if (token.kind == Token::kWord) return false;
  // MySQL's dialect names a result column after its expression, values included.
  if (previous.Is("AS")) return true;
  if (token.text[0] != '"') return false;
  return !context.IsAfterTableKeyword() && !context.is_in_column_list && !previous.Is(".") &&
         !rest.Peek().Is(".");
}

std::string Shortened(std::string text, size_t max_bytes) {
  constexpr std::string_view kMore = "...";
  if (text.size() <= max_bytes) return text;
  size_t end = max_bytes - kMore.size();
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xc0) == 0x80) --end;
  text.resize(end);
  return text.append(kMore);
}

}  // namespace

std::string RedactSql(std::string_view sql, size_t max_bytes) {
  std::string shown;
  Context context;
  Lexer lexer(sql);
  const char* previous_end = sql.data();
  for (Token token = lexer.Next(); token.kind != Token::kEnd && shown.size() <= max_bytes;
       token = lexer.Next()) {
    if (!shown.empty() && token.text.data() != previous_end) shown += ' ';
    previous_end = lexer.rest().data();
    shown += MayBeValue(token, context, lexer) || !IsUtf8(token.text) ? "?" : token.text;
    context.Advance(token);
  }
  if (lexer.rest().empty()) shown.erase(shown.find_last_not_of("; ") + 1);
  return Shortened(std::move(shown), max_bytes);
}

}  // namespace sextant::sql

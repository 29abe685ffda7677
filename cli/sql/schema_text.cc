// See schema_text.h.
#include "cli/sql/schema_text.h"

#include "absl/strings/ascii.h"
#include "common/base/text.h"
#include "sql/text/lexer.h"

namespace sextant::cli {
namespace {

constexpr size_t kLongLine = 79;

bool IsSpace(char c) { return absl::ascii_isspace(static_cast<unsigned char>(c)); }

// Blanks in a row become one, and none stands around a parenthesis that follows them.
std::string Squeezed(std::string_view sql) {
  std::string text;
  for (const char c : sql) {
    const bool is_after_blank = !text.empty() && IsSpace(text.back());
    if (IsSpace(c) && (text.empty() || is_after_blank || text.back() == '(')) continue;
    if ((c == '(' || c == ')') && is_after_blank) text.pop_back();
    text += c;
  }
  while (!text.empty() && IsSpace(text.back())) text.pop_back();
  return text;
}

}  // namespace

std::string CreateText(const std::string& sql) {
  constexpr std::string_view kStart = "CREATE TABLE ";
  const bool is_quoted = sql.starts_with(kStart) && sql.size() > kStart.size() &&
                         (sql[kStart.size()] == '\'' || sql[kStart.size()] == '"');
  return is_quoted ? Text(kStart, "IF NOT EXISTS ", sql.substr(kStart.size())) : sql;
}

std::string Indented(std::string_view sql) {
  if (sql::Lexer start(sql); start.Take("CREATE") && start.Next().IsAnyOf({"VIEW", "TRIGGER"})) {
    return std::string(sql);
  }
  const std::string line = Squeezed(sql);
  if (line.size() < kLongLine) return line;
  std::string text;
  int depth = 0;
  bool is_line_start = false;
  for (sql::Lexer lexer(line); !lexer.rest().empty();) {
    const sql::Token token = lexer.NextRaw();
    if (is_line_start && token.kind == sql::Token::kSpace) continue;
    if (token.Is(")") && --depth == 0) text += '\n';
    text += token.text;
    if (token.Is("(")) ++depth;
    is_line_start = depth == 1 && token.IsAnyOf({"(", ","});
    if (is_line_start) text += "\n  ";
  }
  return text;
}

}  // namespace sextant::cli

// See statement_splitter.h.
#include "cli/sql/statement_splitter.h"

#include <algorithm>
#include <utility>

namespace sextant::cli {
namespace {

std::string OpenerOf(const sql::Token& token) {
  if (!token.is_unclosed) return "";
  if (token.kind == sql::Token::kComment) return "/*";
  return std::string(token.text.substr(token.text.find_first_of("'\"`["), 1));
}

}  // namespace

void StatementSplitter::Append(const sql::Token& token, std::string_view part) {
  // Blanks, comments and semicolons before a statement are no part of it.
  if (text_.empty() && (token.IsBlank() || token.Is(";"))) return;
  if (text_.empty()) text_line_ = line_;
  text_ += part;
  if (token.IsBlank() || !boundary_.EndsAt(token)) return;
  complete_.push_back({std::exchange(text_, {}), text_line_});
}

void StatementSplitter::Feed(std::string_view text) {
  // An unclosed token is continued after its opener alone, so that no line is read twice.
  const std::string input = opener_ + std::string(text);
  size_t repeated = opener_.size();
  sql::Lexer lexer(input);
  for (sql::Token token = lexer.NextRaw(); token.kind != sql::Token::kEnd;
       token = lexer.NextRaw()) {
    const std::string_view part = token.text.substr(std::exchange(repeated, 0));
    Append(token, part);
    line_ += static_cast<int>(std::count(part.begin(), part.end(), '\n'));
    opener_ = OpenerOf(token);
  }
}

std::optional<Statement> StatementSplitter::Next() {
  if (complete_.empty()) return std::nullopt;
  Statement statement = std::move(complete_.front());
  complete_.pop_front();
  return statement;
}

std::optional<Statement> StatementSplitter::Rest() {
  opener_.clear();
  boundary_ = {};
  if (text_.empty()) return std::nullopt;
  return Statement{std::exchange(text_, {}), text_line_};
}

}  // namespace sextant::cli

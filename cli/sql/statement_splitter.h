// StatementSplitter: cuts a stream of SQL text into statements, with the line each begins on. Pure.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "sql/text/statement_text.h"

namespace sextant::cli {

struct Statement {
  std::string text;  // without leading blanks and comments; with its semicolon, if it had one
  int line = 0;      // 1-based, of its first character
};

class StatementSplitter {
 public:
  // Takes more text; a token must not be cut in two, so feed whole lines with their line ends.
  void Feed(std::string_view text);
  // The next complete statement, in order.
  std::optional<Statement> Next();
  // What was begun and not ended by a semicolon, for the end of the input; empties the splitter.
  std::optional<Statement> Rest();
  // Whether a statement, a string or a comment has been begun. A dot command can stand where not.
  bool IsInsideStatement() const { return !opener_.empty() || !text_.empty(); }
  // Whether the text fed so far ends inside a string or a quoted name.
  bool IsInsideQuotes() const { return opener_.size() == 1; }
  // Lines fed so far, complete ones.
  int lines() const { return line_ - 1; }

 private:
  // `part`: what this call of Feed has brought of the token.
  void Append(const sql::Token& token, std::string_view part);

  std::string text_;  // of the statement under way
  int text_line_ = 0;
  int line_ = 1;
  std::string opener_;  // of the quote or block comment that the text fed so far ends in
  sql::StatementBoundary boundary_;
  std::deque<Statement> complete_;
};

}  // namespace sextant::cli

// SqlReader: reads definitions in SQLite's tokens, and writes names, texts and notes. Core.
//
// A note is a comment, /*mysql ...*/, with what only MySQL knows. SQLite ignores it but keeps it in
// the schema, so backups and dumps keep it too.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "sql/text/lexer.h"

namespace sextant::schema {

// INVALID_ARGUMENT with MySQL's number, which sql::ToError finds.
absl::Status NumberedError(int number, std::string_view message);
absl::Status Unsupported(std::string_view what, std::string_view advice);

bool IsSameName(std::string_view a, std::string_view b);
std::string Lower(std::string_view text);
std::string Quoted(std::string_view text, char quote = '`');
// A string literal by MySQL's rules.
std::string MysqlLiteral(std::string_view text);
// A name or a string without its quotes.
std::string Unquoted(const sql::Token& token);
// With a blank before it; nothing for an empty text.
std::string Note(std::string_view text);
// Whether the name is among the tokens of the text.
bool HasName(std::string_view sql, std::string_view name);

// The first error sticks, and from then on the text is at its end.
class SqlReader {
 public:
  explicit SqlReader(std::string_view sql) : lexer_(sql) {}

  sql::Token Peek(int ahead = 0) const;
  sql::Token Take() { return lexer_.Next(); }
  bool AtEnd() const { return Peek().kind == sql::Token::kEnd || Peek().Is(";"); }
  // `words`: keywords in upper case or symbols, separated by blanks.
  bool Is(std::string_view words) const { return SqlReader(*this).Accept(words); }
  bool Accept(std::string_view words);
  // The choice that was taken, or an empty text.
  std::string_view AcceptAny(std::initializer_list<std::string_view> choices);
  void Expect(std::string_view words);
  // A word, a quoted name or a string.
  std::string Name();
  // name or main.name. Any other database is an error.
  std::string TableName();
  std::vector<std::string> Names();  // (a, b)
  int64_t Number();
  // The text between a parenthesis and the one that closes it.
  std::string_view Parenthesized();
  // The text of the note that comes next.
  std::optional<std::string> TakeNote();

  // Where the next token begins, and the text from there to the end of the last token taken.
  const char* Mark() const;
  std::string_view Since(const char* mark) const;
  std::string_view rest() const { return lexer_.rest(); }

  void Fail(absl::Status status);
  void FailExpected(std::string_view what);
  const absl::Status& status() const { return status_; }

 private:
  sql::Lexer lexer_;
  absl::Status status_;
};

}  // namespace sextant::schema

// Where statements begin and end in SQL text, and the forms of BEGIN. Core.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "sql/text/lexer.h"

namespace sextant::sql {

// Finds the ends of statements by the rules of sqlite3_complete(): a statement ends at a semicolon,
// and CREATE TRIGGER ends at "; END ;".
class StatementBoundary {
 public:
  // Takes the next token that is not blank. Returns true if the token ends a statement.
  bool EndsAt(const Token& token);

 private:
  enum State { kStart, kExplain, kCreate, kOther, kTrigger, kTriggerSemicolon, kTriggerEnd };
  State After(const Token& token) const;

  State state_ = kStart;
};

// Removes the first statement from `script`, and returns it with its semicolon.
std::string_view TakeStatement(std::string_view* script);

// Removes leading white space, comments and empty statements.
void SkipToStatement(std::string_view* sql);

// Whether the text holds only white space, comments and semicolons.
bool IsBlankSql(std::string_view sql);

// Removes what precedes the statement, and trailing white space, so that equal statements have
// equal texts.
void TrimSql(std::string* sql);

struct Begin {
  bool is_deferred = false;  // without DEFERRED, a transaction takes the write lock at once
  bool is_read_only = false;
  bool is_concurrent = false;  // it takes the write lock when it commits
  bool is_exclusive = false;   // no setting makes it concurrent
};

// Removes BEGIN [DEFERRED | IMMEDIATE | EXCLUSIVE | CONCURRENT] [TRANSACTION] [READ ONLY | READONLY
// | READ WRITE] and its semicolon from the front of `sql`. Any other text is left unchanged for
// SQLite.
std::optional<Begin> TakeBegin(std::string_view* sql);

// CREATE TEMPORARY, or MySQL's DROP TEMPORARY.
bool IsTemporaryDefinition(std::string_view sql);

// Whether the text has these letters anywhere, in any case. It is much quicker than the lexer.
bool Mentions(std::string_view sql, std::string_view lower_word);

}  // namespace sextant::sql

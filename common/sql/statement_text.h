// The little that the session layer reads of SQL text itself: BEGIN in its forms, and blanks.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace sextant::sql {

struct Begin {
  bool is_deferred =
      false;  // said DEFERRED; without it a transaction takes the write ticket at once
  bool is_read_only = false;  // said READ ONLY
};

// BEGIN [DEFERRED | IMMEDIATE | EXCLUSIVE] [TRANSACTION] [READ ONLY | READONLY | READ WRITE] up to
// a semicolon or the end: taken off the front of *sql. Anything else: null, *sql unchanged; SQLite
// will judge it.
std::optional<Begin> TakeBegin(std::string_view* sql);

// Whether the text starts with this keyword (upper case), after blanks and comments.
bool StartsWithKeyword(std::string_view sql, std::string_view keyword);

// Cuts blanks, comments and empty statements off the front.
void SkipToStatement(std::string_view* sql);

// Whether only blanks, comments and semicolons are left.
bool IsBlankSql(std::string_view sql);

// Cuts off what comes before the statement, and white space after it: equal statements are equal
// texts then, and begin with their first word.
void TrimSql(std::string* sql);

}  // namespace sextant::sql

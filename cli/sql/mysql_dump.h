// Recognises the dumps of MySQL and MariaDB, whose strings SQLite's dialect reads differently.
// Pure.
#pragma once

#include <string_view>

#include "sql/text/lexer.h"

namespace sextant::cli {

// Whether a line between statements is one that only such a dump has: its title, or its first
// setting if it was made without comments.
inline bool MarksMysqlDump(std::string_view line) {
  return line.starts_with("-- MySQL dump ") || line.starts_with("-- MariaDB dump ") ||
         line.starts_with("/*!40101 SET ") || line.starts_with("/*M!999999");
}

// A backslash in a string is an escape in MySQL, and an ordinary character in SQLite.
inline bool HasBackslashInString(std::string_view statement) {
  sql::Lexer lexer(statement);
  for (sql::Token token = lexer.Next(); token.kind != sql::Token::kEnd; token = lexer.Next()) {
    const bool is_string = token.kind == sql::Token::kString || token.is_unclosed;
    if (is_string && token.text.find('\\') != std::string_view::npos) return true;
  }
  return false;
}

}  // namespace sextant::cli

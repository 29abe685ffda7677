// RedactSql: the text of a statement without its values, for everything that others can see: the
// console, the status, the session list and logs. Core.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace sextant::sql {

// Replaces every value by "?", drops comments, and shortens white space to one blank. Statements
// that differ only in their values therefore have the same result. A quoted name is replaced too
// where it may hold a value: in double quotes where a string could stand, and after AS.
//
// The result is valid UTF-8 of at most `max_bytes` (3 or more), and ends with "..." if it was cut.
// The input may be any prefix of a statement.
std::string RedactSql(std::string_view sql, size_t max_bytes = 300);

}  // namespace sextant::sql

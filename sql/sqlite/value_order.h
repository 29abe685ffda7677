// The order of values in SQLite: https://www.sqlite.org/datatype3.html, sections 4.1 and 7.
#pragma once

#include <string_view>

#include "sql/collation/collation.h"
#include "sql/request/value.h"

namespace sextant::sql {

// Negative if ORDER BY puts `a` first, and 0 for a tie.
int CompareValues(const Value& a, const Value& b, Collation collation);
// By SQLite's name of the collation.
int CompareValues(const Value& a, const Value& b, std::string_view collation);

}  // namespace sextant::sql

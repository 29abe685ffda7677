// The operator REGEXP, which SQLite parses but leaves to the application in every release.
//
// RE2 matches in time linear in the text, so no pattern can make a match take exponential time.
#pragma once

#include <sqlite3.h>

namespace sextant::sql::functions {

void DefineRegexp(sqlite3* db);

}  // namespace sextant::sql::functions

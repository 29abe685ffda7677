// The modifier 'subsec' (SQLite 3.42) and the later letters of strftime() (3.44 and 3.46).
//
// A call that uses neither goes straight to SQLite's own function. Otherwise SQLite's julianday()
// computes the time, and only the result is formatted here.
#pragma once

#include <sqlite3.h>

namespace sextant::sql::functions {

// Once for a connection. Does nothing where the library has both, or cannot be extended
// (sqlite_internals.h).
void ExtendDateFunctions(sqlite3* db);

}  // namespace sextant::sql::functions

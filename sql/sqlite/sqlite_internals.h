// The one place that depends on private structures of SQLite, and only on those of the past
// releases 3.40 to 3.45.
//
// SQLite's date functions know two things that its API tells no other function: the statement's
// "now", and whether an index, a generated column or a CHECK is being computed, where they refuse
// to read the clock. A function that extends them must therefore call them with its own context.
#pragma once

#include <sqlite3.h>

#include "sql/sqlite/function_values.h"

namespace sextant::sql::functions {

// The code of the built-in function `name` that takes any number of arguments, unless `db` has
// replaced it. Null in other releases, and where the library hides its internal symbols; Debian's
// does not.
Scalar FindBuiltin(sqlite3* db, const char* name);

// What has been set as the result so far. Only where FindBuiltin has found something.
sqlite3_value* ResultOf(sqlite3_context* context);

}  // namespace sextant::sql::functions

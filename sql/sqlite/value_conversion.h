// Converts between Value and the arguments and results of SQLite's functions and statements.
#pragma once

#include <sqlite3.h>

#include "sql/request/value.h"

namespace sextant::sql {

// A copy of the value.
Value ValueOfArgument(sqlite3_value* value);

void SetFunctionResult(sqlite3_context* context, const Value& value);

// Returns a SQLite code.
int BindValue(sqlite3_stmt* statement, int index, const Value& value,
              sqlite3_destructor_type lifetime);
inline int BindCopy(sqlite3_stmt* statement, int index, const Value& value) {
  return BindValue(statement, index, value, SQLITE_TRANSIENT);
}

// The row that the statement is on.
Row CopyOfRow(sqlite3_stmt* statement);

}  // namespace sextant::sql

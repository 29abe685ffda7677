// Converts between Value and the arguments and results of SQL functions.
#pragma once

#include <sqlite3.h>

#include "sql/request/value.h"

namespace sextant::sql {

// A copy of the value.
Value ValueOfArgument(sqlite3_value* value);

void SetFunctionResult(sqlite3_context* context, const Value& value);

}  // namespace sextant::sql

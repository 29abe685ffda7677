// MySQL's functions and operators that SQLite lacks, as SQL functions whose names begin with
// "mysql_". The translator calls them (frontend/dialect/functions.h). All are deterministic.
#pragma once

#include <sqlite3.h>

#include "common/sql/value.h"

namespace sextant::sql {

void DefineMysqlFunctions(sqlite3* db);

void SetFunctionResult(sqlite3_context* context, const Value& value);

}  // namespace sextant::sql

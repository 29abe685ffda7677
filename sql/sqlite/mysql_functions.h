// MySQL's functions and operators that SQLite lacks, as SQL functions whose names begin with
// "mysql_". The translator calls them (frontend/dialect/functions.h). All are deterministic.
#pragma once

#include <sqlite3.h>

namespace sextant::sql {

void DefineMysqlFunctions(sqlite3* db);

}  // namespace sextant::sql

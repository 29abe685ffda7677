// The SQL functions by which MySQL's column types act on values (sql/schema/stored_value.h).
//
//   mysql_store(value, type, column)  the value as such a column stores it, or MySQL's error;
//                                     a fourth argument has the rules of sql_mode
//   mysql_comparand(value, type)      the value in the form to compare with such a column
//   mysql_fail(message)               that error
#pragma once

#include <sqlite3.h>

#include <memory>

#include "sql/request/lock_call.h"

namespace sextant::sql {

void DefineColumnFunctions(sqlite3* db);

// mysql_ask_lock(place, function, name, seconds) stores its arguments in `asked`, and fails with
// LockQuestion::kErrorNumber. `asked` outlives the statements of `db`.
void DefineAskLock(sqlite3* db, std::shared_ptr<const LockQuestion>* asked);

}  // namespace sextant::sql

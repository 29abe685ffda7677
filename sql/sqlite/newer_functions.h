// The functions of later releases that the loaded SQLite lacks, so that programs and dumps made
// with those run here; REGEXP; and the functions and collations of MySQL.
//
// Before 3.45 the jsonb functions give JSON as text: every JSON function of any release takes that
// in place of SQLite's binary form.
#pragma once

#include <sqlite3.h>

#include <string>
#include <string_view>

namespace sextant::sql {

// Once on every connection that may meet them in a statement or in the schema.
void DefineNewerFunctions(sqlite3* db);

// What to add to SQLite's "no such function: json_pretty" where a later release has it; else empty.
std::string ExplainMissingFunction(std::string_view sqlite_error);

}  // namespace sextant::sql

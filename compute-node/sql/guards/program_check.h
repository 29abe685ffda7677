// Asks SQLite's compiled program which b-trees a statement opens.
#pragma once

#include <sqlite3.h>

#include <string_view>

namespace sextant::sql {

// Sets `*opens` if the program of `sql`, with its views and triggers, opens the root page of the
// table `main`.`table` or of one of its indexes. It compiles `sql` again but runs nothing, so `sql`
// must not be a PRAGMA or an EXPLAIN. Returns a SQLite code.
int OpensTable(sqlite3* db, std::string_view sql, std::string_view table, bool* opens);

}  // namespace sextant::sql

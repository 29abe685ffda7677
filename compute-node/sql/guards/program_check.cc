// See program_check.h.
#include "compute-node/sql/guards/program_check.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>

#include "common/base/text.h"
#include "compute-node/sql/guards/crash_book.h"
#include "compute-node/sql/guards/sql_budget.h"
#include "sql/sqlite/explain.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::sql {
namespace {

// Adds the root pages in "main" that the program opens. EXPLAIN also lists trigger programs.
int CollectRootPages(sqlite3* db, std::string_view sql, bool only_written,
                     std::set<int64_t>* roots) {
  constexpr int kRootIsInRegister = 0x10;  // the statement has just created that b-tree
  SqliteQuery program(db, Text("EXPLAIN ", sql));
  while (program.Next()) {
    // An instruction that opens a b-tree has the root page in p2, and the database in p3.
    const Instruction one = ReadInstruction(program.statement());
    const bool is_read = one.opcode == "OpenRead" || one.opcode == "ReopenIdx";
    const bool opens =
        one.opcode == "OpenWrite" || one.opcode.empty() || (is_read && !only_written);
    if (opens && one.p3 == 0 && (one.p5 & kRootIsInRegister) == 0) roots->insert(one.p2);
  }
  return program.code();
}

}  // namespace

// An INSERT opens the table and all its indexes. Unlike a query of sqlite_schema, it gives the page
// numbers of the schema that SQLite compiles with, and does not begin the transaction's snapshot.
int OpensTable(sqlite3* db, std::string_view sql, std::string_view table, bool* opens) {
  *opens = false;
  const std::string name(table);
  const int found = sqlite3_table_column_metadata(db, "main", name.c_str(), nullptr, nullptr,
                                                  nullptr, nullptr, nullptr, nullptr);
  if (found != SQLITE_OK) return found == SQLITE_ERROR ? SQLITE_OK : found;  // no such table
  std::set<int64_t> guarded, opened;
  int rc = CollectRootPages(db, Text("INSERT INTO main.", table, " DEFAULT VALUES"),
                            /*only_written=*/true, &guarded);
  if (rc != SQLITE_OK) return rc;
  const RunningSql running(sql);
  const MemoryWatch watch([] { return HeapBudget().HasRoom(0); });
  rc = CollectRootPages(db, sql, /*only_written=*/false, &opened);
  *opens = std::any_of(opened.begin(), opened.end(),
                       [&](int64_t root) { return guarded.contains(root); });
  return rc;
}

}  // namespace sextant::sql

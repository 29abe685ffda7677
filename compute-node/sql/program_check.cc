// See program_check.h.
#include "compute-node/sql/program_check.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>

#include "common/base/text.h"
#include "compute-node/sql/crash_book.h"
#include "compute-node/sql/sql_budget.h"

namespace sextant::sql {
namespace {

// Adds the root pages in "main" that the program opens. EXPLAIN also lists trigger programs.
int CollectRootPages(sqlite3* db, std::string_view sql, bool only_written,
                     std::set<int64_t>* roots) {
  enum Column { kOpcode = 1, kRootPage = 3, kDatabase = 4, kFlags = 6 };
  constexpr int kRootIsInRegister = 0x10;  // the statement has just created that b-tree
  const std::string explain = Text("EXPLAIN ", sql);
  sqlite3_stmt* stmt = nullptr;
  const int rc = sqlite3_prepare_v2(db, explain.c_str(), -1, &stmt, nullptr);
  if (rc != SQLITE_OK) return rc;
  while (sqlite3_step(stmt) == SQLITE_ROW) {
    const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(stmt, kOpcode));
    const std::string_view opcode = text != nullptr ? text : "OpenWrite";  // out of memory
    const bool is_read = opcode == "OpenRead" || opcode == "ReopenIdx";
    if ((opcode == "OpenWrite" || (is_read && !only_written)) &&
        sqlite3_column_int(stmt, kDatabase) == 0 &&
        (sqlite3_column_int(stmt, kFlags) & kRootIsInRegister) == 0) {
      roots->insert(sqlite3_column_int64(stmt, kRootPage));
    }
  }
  return sqlite3_finalize(stmt);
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

// See hook_numbering.h.
#include "compute-node/sql/rows/hook_numbering.h"

#include <sqlite3.h>

#include "common/base/check.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::sql {
namespace {

bool TryNumberingOfHook() {
  const auto hook = [](void* counts, sqlite3* db, int, const char*, const char*, sqlite3_int64,
                       sqlite3_int64) {
    sqlite3_value* value = nullptr;
    *static_cast<bool*>(counts) = sqlite3_preupdate_new(db, 1, &value) == SQLITE_OK;
  };
  bool counts = false;
  SqliteDatabase db;
  SEXTANT_CHECK(OpenSqlite(":memory:", SQLITE_OPEN_READWRITE, &db) == SQLITE_OK);
  sqlite3_preupdate_hook(db.get(), hook, &counts);
  SEXTANT_CHECK(sqlite3_exec(db.get(), "CREATE TABLE t(a AS (0), b); INSERT INTO t VALUES(1)",
                             nullptr, nullptr, nullptr) == SQLITE_OK);
  return counts;
}

}  // namespace

bool HookCountsVirtualColumns() {
  static const bool counts = TryNumberingOfHook();
  return counts;
}

}  // namespace sextant::sql

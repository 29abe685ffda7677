// See sqlite_check.h.
#include "backup/files/sqlite_check.h"

#include <sqlite3.h>

#include <algorithm>

#include "sql/sqlite/newer_functions.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::backup {

std::string FaultOfDatabase(const std::string& path) {
  sql::SqliteDatabase db;
  const int code = sql::OpenSqlite(path, SQLITE_OPEN_READONLY, &db, "unix");
  if (code != SQLITE_OK) return sqlite3_errstr(code);
  sql::DefineNewerFunctions(db.get());  // its schema may name them
  sql::SqliteQuery check(db.get(), "PRAGMA integrity_check(10)");
  std::string found;
  while (check.Next()) found += (found.empty() ? "" : "; ") + check.TextAt(0);
  if (check.code() != SQLITE_OK) return sqlite3_errmsg(db.get());
  std::ranges::replace(found, '\n', ' ');
  return found == "ok" ? "" : found;
}

std::string IntegrityWarning(const std::string& fault) {
  return "warning: the copy is exact, but the database itself fails PRAGMA integrity_check: " +
         fault;
}

}  // namespace sextant::backup

// See sqlite_check.h.
#include "backup/files/sqlite_check.h"

#include <sqlite3.h>

#include <algorithm>
#include <memory>

#include "sql/sqlite/newer_functions.h"

namespace sextant::backup {

std::string FaultOfDatabase(const std::string& path) {
  sqlite3* opened = nullptr;
  const int code = sqlite3_open_v2(path.c_str(), &opened, SQLITE_OPEN_READONLY, "unix");
  const std::unique_ptr<sqlite3, int (*)(sqlite3*)> database(opened, sqlite3_close);
  if (code != SQLITE_OK) return sqlite3_errstr(code);
  sql::DefineNewerFunctions(opened);  // its schema may name them
  std::string found;
  const auto take = [](void* to, int, char** values, char**) {
    auto* const text = static_cast<std::string*>(to);
    if (!text->empty()) *text += "; ";
    *text += values[0] != nullptr ? values[0] : "";
    return 0;
  };
  if (sqlite3_exec(opened, "PRAGMA integrity_check(10)", take, &found, nullptr) != SQLITE_OK) {
    return sqlite3_errmsg(opened);
  }
  std::ranges::replace(found, '\n', ' ');
  return found == "ok" ? "" : found;
}

std::string IntegrityWarning(const std::string& fault) {
  return "warning: the copy is exact, but the database itself fails PRAGMA integrity_check: " +
         fault;
}

}  // namespace sextant::backup

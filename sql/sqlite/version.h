// Names the SQLite that a program has loaded, which need not be the one that it was built with.
#pragma once

#include <sqlite3.h>

#include <string>

namespace sextant::sql {

// "sextant 1.2.3 (SQLite 3.40.1)"
inline std::string WithSqliteVersion(const std::string& version_line) {
  return version_line + " (SQLite " + sqlite3_libversion() + ")";
}

}  // namespace sextant::sql

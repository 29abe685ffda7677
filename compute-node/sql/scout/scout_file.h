// ScoutFile: a database file that SQLite can read and never write. It knows no volume, takes no
// lock, and has no journal and no temporary files.
#pragma once

#include <cstdint>

#include "sql/sqlite/sqlite_query.h"

namespace sextant::sql {

class ScoutFile {
 public:
  virtual ~ScoutFile() = default;

  // The bytes lie in one page. False fails the statement.
  virtual bool Read(char* to, int bytes, int64_t offset) = 0;
  virtual int64_t Size() const = 0;

  // Opens a connection that this file outlives. Null means that there is no memory.
  SqliteDatabase Connect();
};

}  // namespace sextant::sql

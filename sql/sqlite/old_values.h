// OldValues: the values of the row that a preupdate hook is called for.
//
// A row that is older than a column has no field for it, and reads as the column's default. Before
// SQLite 3.47, sqlite3_preupdate_old gives NULL for such a field.
//
// Thread-safety: none; it belongs to one connection.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <tuple>

namespace sextant::sql {

class OldValues {
 public:
  // As the hook names it.
  struct HookedRow {
    const char* database;
    const char* table;
    int64_t rowid;
  };

  // In place of sqlite3_preupdate_old. Null: there is no such field, or it cannot be read.
  sqlite3_value* Read(sqlite3* db, const HookedRow& row, int field);
  // Call it before each statement, because the schema may have changed.
  void Forget() { defaults_.clear(); }

 private:
  struct FreeValue {
    void operator()(sqlite3_value* value) const { sqlite3_value_free(value); }
  };
  using Field = std::tuple<std::string, std::string, int>;  // with its database and table

  std::map<Field, std::unique_ptr<sqlite3_value, FreeValue>, std::less<>> defaults_;
};

}  // namespace sextant::sql

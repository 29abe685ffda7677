// RowObserver shares SQLite's preupdate hook, of which a connection has only one.
#pragma once

#include <sqlite3.h>

#include <cstdint>

namespace sextant::sql {

class RowObserver {
 public:
  // Makes `observer`, which may be null, the connection's hook. Returns the previous one.
  static RowObserver* Install(sqlite3* db, RowObserver* observer) {
    return static_cast<RowObserver*>(
        sqlite3_preupdate_hook(db, observer != nullptr ? &Hook : nullptr, observer));
  }

  // As sqlite3_preupdate_hook.
  virtual void OnPreupdate(int op, const char* database, const char* table, int64_t rowid_before,
                           int64_t rowid_after) = 0;

 protected:
  ~RowObserver() = default;

 private:
  static void Hook(void* self, sqlite3* /*db*/, int op, const char* database, const char* table,
                   sqlite3_int64 rowid_before, sqlite3_int64 rowid_after) {
    static_cast<RowObserver*>(self)->OnPreupdate(op, database, table, rowid_before, rowid_after);
  }
};

}  // namespace sextant::sql

// WriteWatch observes a statement for what MySQL reports of it and SQLite does not: the ids that it
// generated, the rows that it replaced, and those whose values it changed.
//
// It defines three SQL functions for the dialect:
// - mysql_given_id(x) surrounds each value for a table's id column. It tells the client's ids from
//   generated ones, and turns 0 into NULL in an AUTOINCREMENT column.
// - mysql_key(x, column) surrounds each value for a column of a unique key, so that an error can
//   name it.
// - mysql_last_insert_id(x) is MySQL's LAST_INSERT_ID(x).
//
// Thread-safety: none; it belongs to one connection.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/container/btree_set.h"
#include "compute-node/sql/rows/row_observer.h"
#include "sql/request/types.h"
#include "sql/sqlite/old_values.h"

namespace sextant::sql {

class WriteWatch final : private RowObserver {
 public:
  explicit WriteWatch(sqlite3* db);
  WriteWatch(const WriteWatch&) = delete;
  WriteWatch& operator=(const WriteWatch&) = delete;

  // Call before the first step.
  void Begin(const StatementKind& kind, const MysqlMode& mode);
  // Call after the reset, whatever its result.
  void End();
  // Of the statement that ended last, if it succeeded.
  WriteReport Report() const;
  // If it failed: the values of unique columns in the row that it had come to.
  std::map<std::string, std::string> TakeKeyValues();

 private:
  void OnPreupdate(int op, const char* database, const char* table, int64_t rowid_before,
                   int64_t rowid_after) override;
  bool IsRowChanged(const OldValues::HookedRow& row);
  bool HasAutoincrement() const;
  bool HasIdColumn() const;
  static void GivenId(sqlite3_context* context, int count, sqlite3_value** values);
  static void KeyValue(sqlite3_context* context, int count, sqlite3_value** values);
  static void LastInsertId(sqlite3_context* context, int count, sqlite3_value** values);

  sqlite3* const db_;
  RowObserver* next_ = nullptr;
  bool keeps_zero_id_ = true;
  std::string table_;               // that is inserted into or updated; empty: no hook is installed
  absl::btree_set<int64_t> given_;  // ids whose rows have not been inserted yet
  WriteReport report_;
  OldValues old_values_;
  struct LastValue {
    int64_t count = 0;  // of all values for the column
    std::string text;
  };
  std::map<std::string, LastValue, std::less<>> keys_;
  int64_t written_rows_ = 0;
};

}  // namespace sextant::sql

// TableShape: how a table's rows are found and carried; the SQL that reads and replays them.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace sextant::binlog {

struct ImageColumn {
  std::string name;
  int number = 0;  // in the table, from 0
  // Of a WITHOUT ROWID table's primary key; compared as the key compares, not as the column does.
  bool is_key = false;
  std::string collation;
  // SQLite's preupdate hook may tell an integer here as a real number, rounded (until 3.44): it
  // takes the key's n-th column for the table's n-th.
  bool may_be_rounded = false;
};

struct TableShape {
  std::string name;
  int64_t root_page = 0;  // the table, whatever its name is: the file is never rearranged
  bool has_rowid = true;
  std::string rowid_name;  // a name of the rowid that no column hides
  std::vector<ImageColumn> columns;
  bool has_sequence = false;  // AUTOINCREMENT
  bool has_unique = false;    // besides the key: rows can be in each other's way

  std::string InsertSql() const;  // [rowid], columns
  std::string UpdateSql() const;  // [rowid], columns; then the key: rowid, or the key's columns
  std::string DeleteSql() const;  // the key
  std::string SelectSql() const;  // columns of one row, by its key
  std::string KeysSql() const;    // the keys of all rows
};

// NOT_FOUND: no such table in "main". FAILED_PRECONDITION: one that cannot be replicated exactly;
// the message says why and what to do.
absl::StatusOr<TableShape> ReadTableShape(sqlite3* db, std::string_view table);

}  // namespace sextant::binlog

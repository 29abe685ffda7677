// RowReader: one connection's tables and rows, found by their keys.
//
// The capture has two: one sees the last committed state, the other what the open transaction has
// made of it.
//
// Thread-safety: none; one connection's.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "binlog-mode/engine/sqlite_statement.h"
#include "binlog-mode/engine/table_shape.h"
#include "binlog-mode/log/event.h"

namespace sextant::binlog {

// Where a row stands in its table; `columns` are somebody else's bytes.
struct RowKey {
  int64_t rowid = 0;
  std::string_view columns;  // of a table without rowids: its primary key, by PutValue
};

class RowReader {
 public:
  explicit RowReader(sqlite3* db) : db_(db) {}

  sqlite3* db() const { return db_; }
  // As ReadTableShape; kept until Forget().
  absl::StatusOr<const TableShape*> Shape(std::string_view table);
  // The row's values, which live until the next call or Release(). False: there is no such row.
  absl::StatusOr<bool> Read(const TableShape& shape, const RowKey& key, Image* image);
  // Calls `take` for every row of the table.
  absl::Status ForEachKey(const TableShape& shape, const std::function<void(const RowKey&)>& take);

  // The highest ids that AUTOINCREMENT has given out, by table.
  using Sequences = std::map<std::string, int64_t>;
  // FAILED_PRECONDITION: sqlite_sequence was edited into something that is no such list.
  absl::StatusOr<Sequences> ReadSequences();

  // Ends the reading: the connection sees newer states next time.
  void Release();
  // The schema may be another one.
  void Forget();

 private:
  absl::Status Begin();
  void Reset();  // lets go of the row

  sqlite3* const db_;
  std::map<std::string, TableShape, std::less<>> shapes_;
  std::map<std::string, StatementPtr, std::less<>> selects_;  // by table
  sqlite3_stmt* at_ = nullptr;                                // stands on a row
  StatementPtr begin_, end_;  // of a transaction for many reads, where there is none
  bool has_begun_ = false;
  std::optional<StatementPtr> sequences_;  // null: no table has AUTOINCREMENT
};

// The key's values in the row's image, by PutValue.
std::string KeyOf(const TableShape& shape, const Image& image);

}  // namespace sextant::binlog

// ChangedRows: the rows that a connection's transaction changes, as SQLite's update hook names
// them. The hook misses some rows, such as those of WITHOUT ROWID tables. That costs conflicts, but
// never correctness.
//
// Thread-safety: none; it belongs to one connection.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "compute-node/transactions/ids.h"

namespace sextant::sql {

class ChangedRows {
 public:
  enum class Detail { kNothing, kInserts, kAll };

  // Sets the update hook and the commit hook; this object outlives the connection's use.
  void Install(sqlite3* db);
  // What to note of the statements that follow. Call it before each.
  void Watch(Detail detail);
  // Forgets what was noted, and goes on watching.
  void Clear();

  // Rows that were updated or deleted: the first RowLockTable::kMaxRows of them.
  const std::vector<RowKey>& keys() const { return keys_; }
  // The largest inserted id by table, since the last call.
  std::map<std::string, int64_t> TakeInserted();
  bool has_inserted() const { return !inserted_.empty(); }

  // Where `veto` returns true, a commit becomes a rollback with SQLITE_CONSTRAINT_COMMITHOOK.
  void AddCommitVeto(std::function<bool()> veto) { vetoes_.push_back(std::move(veto)); }
  void ClearCommitVetoes() { vetoes_.clear(); }

 private:
  void Note(int operation, const char* database, const char* table, int64_t rowid);

  Detail detail_ = Detail::kNothing;
  std::vector<RowKey> keys_;
  std::map<std::string, int64_t> inserted_;
  std::vector<std::function<bool()>> vetoes_;

  // Of the table of the last row. SQLite's pointer to its name is stable within a statement.
  const char* last_table_ = nullptr;
  std::string folded_name_;
  RowKey table_key_ = 0;
  bool is_in_main_ = false;
  int64_t* largest_inserted_ = nullptr;  // in inserted_
};

}  // namespace sextant::sql

// See changed_rows.h.
#include "compute-node/sql/changed_rows.h"

#include <algorithm>
#include <string_view>

#include "compute-node/sql/table_references.h"
#include "compute-node/transactions/row_lock_table.h"

namespace sextant::sql {

void ChangedRows::Install(sqlite3* db) {
  const auto note = [](void* self, int operation, const char* database, const char* table,
                       sqlite3_int64 rowid) {
    static_cast<ChangedRows*>(self)->Note(operation, database, table, rowid);
  };
  const auto is_vetoed = [](void* self) {
    const auto& vetoes = static_cast<ChangedRows*>(self)->vetoes_;
    return std::ranges::any_of(vetoes, [](const auto& veto) { return veto(); }) ? 1 : 0;
  };
  sqlite3_update_hook(db, note, this);
  sqlite3_commit_hook(db, is_vetoed, this);
}

void ChangedRows::Watch(Detail detail) {
  detail_ = detail;
  last_table_ = nullptr;
}

void ChangedRows::Clear() {
  keys_.clear();
  TakeInserted();
}

std::map<std::string, int64_t> ChangedRows::TakeInserted() {
  last_table_ = nullptr;
  return std::exchange(inserted_, {});
}

void ChangedRows::Note(int operation, const char* database, const char* table, int64_t rowid) {
  const bool is_insert = operation == SQLITE_INSERT;
  if (detail_ < (is_insert ? Detail::kInserts : Detail::kAll)) return;
  if (std::exchange(last_table_, table) != table) {
    is_in_main_ = std::string_view(database) == "main";
    folded_name_ = FoldName(table);
    table_key_ = TableKey(folded_name_);
    largest_inserted_ = nullptr;
  }
  if (!is_in_main_) return;
  if (is_insert) {
    if (largest_inserted_ == nullptr) largest_inserted_ = &inserted_[folded_name_];
    *largest_inserted_ = std::max(*largest_inserted_, rowid);
  } else if (keys_.size() < RowLockTable::kMaxRows) {
    keys_.push_back(table_key_ + static_cast<RowKey>(rowid));
  }
}

}  // namespace sextant::sql

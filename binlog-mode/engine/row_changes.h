// RowChanges: which rows a transaction touched, and what has become of them, as Row events.
//
// What was touched is noted while the transaction runs, by keys alone, and never forgotten before
// its end: savepoints, failed statements and triggers need no care, for what counts is how a row
// stood in the last committed state and how it stands now. One too many costs two reads.
//
// Replicas replay events one by one, under all UNIQUE constraints: rows leave first and come last,
// and are updated in place only where no other row can be in the way.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/status/status.h"
#include "binlog-mode/engine/row_reader.h"
#include "binlog-mode/log/transaction.h"

namespace sextant::binlog {

// Larger transactions are refused: source and replicas hold one in memory.
inline constexpr size_t kMaxTransactionBytes = 256 << 20;

absl::Status TransactionTooLarge();

class TouchedTable {
 public:
  // `may_be_old`: the row may have been there before the transaction.
  void Add(int64_t rowid, bool may_be_old) { rowids_.try_emplace(rowid, may_be_old); }
  void Add(std::string key) { keys_.insert(std::move(key)); }
  void Add(const RowKey& key) {
    key.columns.empty() ? Add(key.rowid, true) : Add(std::string(key.columns));
  }
  // Its rows cannot be told one by one: all of them are looked at.
  void AddAll() { is_whole_ = true; }

  bool is_whole() const { return is_whole_; }
  size_t size() const { return rowids_.size() + keys_.size(); }
  // Calls take(key, may_be_old) for each; stops at an error.
  template <typename Take>
  absl::Status ForEach(const Take& take) const {
    for (const auto& [rowid, may_be_old] : rowids_) {
      if (absl::Status status = take(RowKey{.rowid = rowid}, may_be_old); !status.ok()) {
        return status;
      }
    }
    for (const std::string& key : keys_) {
      if (absl::Status status = take(RowKey{.columns = key}, true); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

 private:
  absl::btree_map<int64_t, bool> rowids_;
  std::set<std::string> keys_;  // of a table without rowids
  bool is_whole_ = false;
};

// One table of one transaction. Between the two calls stand the changes of the schema.
class RowChanges {
 public:
  // `before` and `now`: the table as it was committed, and as it is; null: there is none. They are
  // the same shape where the schema has not changed: else every row that was touched is taken out
  // and put in again, for a change of the schema may have needed it out of the way.
  RowChanges(TouchedTable* touched, const TableShape* before, const TableShape* now,
             bool has_same_schema)
      : touched_(touched), before_(before), now_(now), has_same_schema_(has_same_schema) {}

  absl::Status TakeOut(RowReader* committed, RowReader* current, TransactionBuilder* events);
  absl::Status PutIn(RowReader* current, TransactionBuilder* events);

  // Whether replaying or undoing it may move the table's sequence.
  bool moves_sequence() const { return has_changed_ && now_->has_sequence; }
  const std::string& name() const { return now_->name; }

 private:
  absl::Status TakeOutOne(const RowKey& key, RowReader* committed, RowReader* current,
                          TransactionBuilder* events);
  absl::Status Add(const TableShape& shape, RowEvent row, TransactionBuilder* events);

  TouchedTable* const touched_;
  const TableShape* const before_;
  const TableShape* const now_;
  const bool has_same_schema_;
  bool has_changed_ = false;
  std::vector<RowKey> put_in_;   // of those that may have been there before
  std::set<std::string> taken_;  // keys that are equal, and not alike, are one row: 'a' and 'A'
};

}  // namespace sextant::binlog

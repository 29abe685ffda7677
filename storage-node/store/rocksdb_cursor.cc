// See rocksdb_cursor.h.
#include "storage-node/store/rocksdb_cursor.h"

#include <algorithm>
#include <utility>

namespace sextant::storage {

bool HasMemtableEntries(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) {
  using Properties = rocksdb::DB::Properties;
  // In the order in which entries move, so that none is missed.
  for (const std::string* property :
       {&Properties::kNumEntriesActiveMemTable, &Properties::kNumEntriesImmMemTables}) {
    uint64_t entries = 0;
    if (!db->GetIntProperty(family, *property, &entries) || entries > 0) return true;
  }
  return false;
}

bool MayHaveRangeTombstones(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) {
  rocksdb::TablePropertiesCollection tables;
  if (HasMemtableEntries(db, family) || !db->GetPropertiesOfAllTables(family, &tables).ok()) {
    return true;
  }
  return std::ranges::any_of(
      tables, [](const auto& table) { return table.second->num_range_deletions > 0; });
}

Cursor::Cursor(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family, std::string end,
               rocksdb::ReadOptions how, Tombstones tombstones)
    : db_(db),
      family_(family),
      end_(std::move(end)),
      end_slice_(end_),
      checks_keys_(tombstones != Tombstones::kNone),
      get_(how) {
  if (tombstones == Tombstones::kMayChange) {
    get_.snapshot = how.snapshot = snapshot_.emplace(db).snapshot();
  }
  how.ignore_range_deletions = true;
  if (!end_.empty()) how.iterate_upper_bound = &end_slice_;
  it_.reset(db->NewIterator(how, family));
}

void Cursor::Seek(const std::string& key) {
  has_sought_ = true;
  it_->Seek(key);
  Settle();
}

void Cursor::Advance(const std::string& key) {
  constexpr int kStepsPerSeek = 3;
  for (int steps = 0; Valid() && this->key() < key && steps < kStepsPerSeek; ++steps) Next();
  const bool is_there = has_sought_ && status_.ok() && (!it_->Valid() || this->key() >= key);
  if (!is_there) Seek(key);
}

void Cursor::Next() {
  it_->Next();
  Settle();
}

void Cursor::Settle() {
  rocksdb::PinnableSlice value;
  for (; checks_keys_ && it_->Valid(); it_->Next()) {
    value.Reset();
    status_ = db_->Get(get_, family_, it_->key(), &value);
    if (!status_.IsNotFound()) return;
  }
  status_ = it_->status();
}

}  // namespace sextant::storage

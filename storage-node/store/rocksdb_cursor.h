// Cursor: a walk through a column family that cannot take a damaged table for the end. Internal to
// store/; nothing in it iterates over a database otherwise.
//
// RocksDB 7.8 (mended in 8.7.0) loses the error of a read where an iterator passes from one table
// of a level to the next, or skips what a range tombstone hides: it goes on without that level, as
// if nothing lay there, or ends with status OK. It does so only while it minds range tombstones. So
// the cursor has it ignore them, and asks Get, which reports every error, whether the key that was
// found still stands. That doubles the cost of a read, and Get needs a snapshot, whose release
// makes RocksDB rewrite every table that it has moved to the last level. So both can be left out.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "rocksdb/db.h"
#include "rocksdb/snapshot.h"

namespace sextant::storage {

// True also where a table cannot be read. Only for a family whose memtables hold no other entries.
bool MayHaveRangeTombstones(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family);
// Whether the family has entries that are in no table yet.
bool HasMemtableEntries(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family);

class Cursor {
 public:
  enum class Tombstones {
    kMayChange,
    kConstant,  // nothing is deleted while the cursor exists
    kNone,      // the family has no range tombstone
  };

  // Of the keys below `end` (empty: of all), as they are now. `how`: but for snapshot and bounds.
  Cursor(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family, std::string end,
         rocksdb::ReadOptions how, Tombstones tombstones);
  Cursor(const Cursor&) = delete;
  Cursor& operator=(const Cursor&) = delete;

  void Seek(const std::string& key);
  // Seek for a key that is not below the one of the last call. It is quick for a key nearby.
  void Advance(const std::string& key);
  void Next();

  // False with status OK: no more keys. Otherwise what lies there cannot be read: seek behind it.
  bool Valid() const { return status_.ok() && it_->Valid(); }
  const rocksdb::Status& status() const { return status_; }
  std::string_view key() const { return {it_->key().data(), it_->key().size()}; }
  std::string_view value() const { return {it_->value().data(), it_->value().size()}; }

 private:
  // On to the first key that stands.
  void Settle();

  rocksdb::DB* const db_;
  rocksdb::ColumnFamilyHandle* const family_;
  const std::string end_;
  const rocksdb::Slice end_slice_;
  const bool checks_keys_;
  std::optional<rocksdb::ManagedSnapshot> snapshot_;
  rocksdb::ReadOptions get_;
  std::unique_ptr<rocksdb::Iterator> it_;
  rocksdb::Status status_;
  bool has_sought_ = false;
};

}  // namespace sextant::storage

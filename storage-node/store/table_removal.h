// Removes tables of level 0 without rewriting them, or removes keys from any table. Internal to
// store/.
//
// RocksDB's DeleteFilesInRange leaves that level alone, and DB::DeleteFile is gone since 9.11. So
// a table is removed by a compaction that writes nothing.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "rocksdb/db.h"
#include "rocksdb/options.h"

namespace sextant::storage {

// For the options of a family of RemoveOldestTable. `usual` filters all other compactions.
void AllowTableRemoval(rocksdb::ColumnFamilyOptions* family,
                       std::shared_ptr<rocksdb::CompactionFilterFactory> usual = nullptr);
// Removes the family's oldest table, of which it reads one block. Aborted, InvalidArgument or
// CompactionTooLarge: not now, for instance because another compaction has taken the table.
rocksdb::Status RemoveOldestTable(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                                  const std::string& table);

// For a key that is not needed, the next one that may be. Nothing for a key that is needed.
using SkipKeys = std::function<std::optional<std::string>(const rocksdb::Slice& key)>;
struct TableName {
  std::string file;
  int level = 0;
};
// Replaces any table of such a family by one without the skipped keys. Durable tombstones or newer
// versions must cover them. RocksDB wants space for the whole table: without that, `rest_fits`
// decides. Errors as above.
rocksdb::Status RewriteTable(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                             const TableName& table, const SkipKeys& skip,
                             const std::function<bool()>& rest_fits);

// For the options of a family of RemoveAllTables. It stops automatic compactions.
void AllowEmptying(rocksdb::ColumnFamilyOptions* family);
// Reads none of them, so they may be damaged.
rocksdb::Status RemoveAllTables(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family);

}  // namespace sextant::storage

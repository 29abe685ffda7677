// Removes whole tables of level 0 without rewriting them. Internal to store/.
//
// RocksDB's DeleteFilesInRange leaves that level alone, and DB::DeleteFile is gone since 9.11. So
// both ways here are compactions that write nothing.
#pragma once

#include <string>

#include "rocksdb/db.h"
#include "rocksdb/options.h"

namespace sextant::storage {

// For the options of a family of RemoveOldestTable.
void AllowTableRemoval(rocksdb::ColumnFamilyOptions* family);
// Removes the family's oldest table, of which it reads one block. Aborted, InvalidArgument or
// CompactionTooLarge: not now, for instance because another compaction has taken the table.
rocksdb::Status RemoveOldestTable(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                                  const std::string& table);

// For the options of a family of RemoveAllTables. It stops automatic compactions.
void AllowEmptying(rocksdb::ColumnFamilyOptions* family);
// Reads none of them, so they may be damaged.
rocksdb::Status RemoveAllTables(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family);

}  // namespace sextant::storage

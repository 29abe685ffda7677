// The RocksDB options of a storage node, in one place with the reason for each. Internal to store/.
#pragma once

#include <vector>

#include "rocksdb/db.h"
#include "storage-node/store/rocksdb_store.h"

namespace sextant::storage {

// Order of the column families in Families() and of the handles after opening.
enum Family { kDefault, kMeta, kHighWater, kLog, kPages };
inline constexpr char kPagesName[] = "pages";  // versions are not in the write-ahead log
inline constexpr int kFilterBitsPerKey = 10;
// So many new tables start a compaction. A round adds a small one beside each of its runs.
inline constexpr int kMergedPageTables = 12;

// Takes note of background errors (a failed flush or compaction), which RocksDB would else retry.
rocksdb::DBOptions DatabaseOptions(const RocksDbStoreOptions& options, bool create,
                                   std::shared_ptr<rocksdb::EventListener> listener);
// After write-ahead logs were rewritten: they are not as the manifest says.
void AllowRewrittenLogs(rocksdb::DBOptions* db);
// So that a database opens where there is no room to flush the `log_bytes` of its write-ahead logs:
// they stay, and what they hold stays in memory. DiskRoom ends that.
void OpenWithoutFlush(uint64_t log_bytes, rocksdb::DBOptions* db,
                      std::vector<rocksdb::ColumnFamilyDescriptor>* families);
// So that a database opens that has damaged tables, to read the others.
void OpenWhatCanBeRead(rocksdb::DBOptions* db);
std::vector<rocksdb::ColumnFamilyDescriptor> Families(const RocksDbStoreOptions& options);

}  // namespace sextant::storage

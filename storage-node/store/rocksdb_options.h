// The RocksDB options of a storage node, in one place with the reason for each. Internal to store/.
#pragma once

#include <vector>

#include "rocksdb/db.h"
#include "storage-node/store/rocksdb_store.h"

namespace sextant::storage {

// Order of the column families in Families() and of the handles after opening.
enum Family { kDefault, kMeta, kHighWater, kLog, kPages };

// Each version has an entry in its table's index. Erased pages take so few bytes that a table of
// the usual size would have an index too large for the block cache, which every read then loads
// again.
inline constexpr uint64_t kMostVersionsInTable = 32 << 10;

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

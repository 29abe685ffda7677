// The tables of the log, as a queue. Internal to store/.
//
// A log is written at one end and dropped at the other, so its tables stay in level 0 as they were
// flushed, oldest first, and one in which nothing counts any more is deleted as it is. A compaction
// would write the rest of the log anew to get rid of it, and find no room for that on a full disk.
//
// Nothing is compacted while tables are deleted: only a log that has grown too long for a queue is
// merged.
//
// Thread-safety: one thread.
#pragma once

#include <vector>

#include "rocksdb/db.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

class LogTables {
 public:
  // The log's family, which was opened without automatic compactions. Both outlive it.
  LogTables(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* log) : db_(db), log_(log) {}

  // Deletes the oldest tables that hold nothing at or above the first position of any of these
  // segments, and has RocksDB merge the others while they are too many.
  rocksdb::Status Tidy(const std::vector<SegmentState>& segments);

 private:
  void Merge(bool is_on);

  rocksdb::DB* const db_;
  rocksdb::ColumnFamilyHandle* const log_;
  bool is_merging_ = false;
};

}  // namespace sextant::storage

// RocksDbFileChecks: finds damage to the files of an open database that no read would meet.
// Internal to store/.
//
// The process holds the write-ahead logs' content in memory and the tables open, so it would miss
// these files only at its next start. Until then it can still write them again.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/run/periodic_task.h"
#include "rocksdb/db.h"
#include "storage-node/store/disk_room.h"
#include "storage-node/store/repair_mark.h"
#include "storage-node/store/rocksdb_errors.h"
#include "storage-node/store/segment_store.h"
#include "storage-node/store/witness_files.h"

namespace sextant::storage {

// Reads all of a table, past the page cache where the file system allows it.
rocksdb::Status VerifyTable(rocksdb::Options options, const std::string& path);
// Verifies each flushed table of page versions before it counts, and tells `mark` of a bad one.
void VerifyFlushes(std::shared_ptr<RepairMark> mark, rocksdb::DBOptions* db);

class RocksDbFileChecks {
 public:
  // All of this outlives the checks.
  struct Store {
    rocksdb::DB* db;
    std::vector<rocksdb::ColumnFamilyHandle*> families;
    WitnessFiles* witness;
    DiskRoom* room;
    RepairMark* mark;
    FirstError* first_error;
  };

  // Looks for missing files every second, and once more when it is destroyed.
  explicit RocksDbFileChecks(Store store);
  ~RocksDbFileChecks();

  // As those of SegmentStore and BackingStore.
  std::vector<FileCheck> Plan();
  bool IsErased() const;

 private:
  void ReplaceMissingFiles();
  // `names`: of all files in the database's folder.
  void SaveMissingLogs(const std::set<std::string>& names);
  void RewriteMissingTables(const std::vector<rocksdb::LiveFileMetaData>& tables,
                            const std::set<std::string>& names);
  uint64_t CheckLog(const std::string& path);
  uint64_t CheckTable(const rocksdb::LiveFileMetaData& table);
  // False: the disk has no space for it.
  bool SaveMemory(std::string_view why);
  void Written(const absl::Status& status);
  std::set<std::string> ListFiles() const;
  rocksdb::ColumnFamilyHandle* FamilyOf(const rocksdb::LiveFileMetaData& table) const;

  const Store store_;
  rocksdb::DB* const db_;
  std::set<uint64_t> logs_;  // the write-ahead logs that the last search saw
  run::PeriodicTask task_;
};

}  // namespace sextant::storage

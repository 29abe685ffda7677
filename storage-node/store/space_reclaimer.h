// SpaceReclaimer: rewrites the tables that dropped segments share with others. Internal to store/.
//
// TableDropper and LogTables delete only tables in which nothing counts any more. Where segments
// are small beside a table, a segment that has moved away would keep its space, and so would the
// collected log behind an idle segment's. The work follows from the segments' states, so it goes on
// after a restart.
//
// Thread-safety: any thread.
#pragma once

#include <atomic>
#include <functional>
#include <vector>

#include "absl/time/time.h"
#include "common/run/periodic_task.h"
#include "rocksdb/db.h"
#include "storage-node/store/disk_room.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

class SpaceReclaimer {
 public:
  // All of it outlives the reclaimer.
  struct Store {
    rocksdb::DB* db = nullptr;
    rocksdb::ColumnFamilyHandle* log = nullptr;
    rocksdb::ColumnFamilyHandle* pages = nullptr;
    DiskRoom* room = nullptr;
    std::function<std::vector<SegmentState>()> states;  // durable ones, also of dropped segments
    std::function<void()> log_rewritten;
  };

  explicit SpaceReclaimer(Store store);
  ~SpaceReclaimer() { is_cancelled_ = true; }

  // Both after the write is durable.
  void SegmentDropped();
  void LogCollected();

 private:
  absl::Duration Step();
  // False: something has to wait, mostly for free space.
  bool ReclaimPages();
  bool ReclaimLog();

  const Store store_;
  std::atomic<bool> is_cancelled_{false};
  absl::Duration rest_;     // that the last step has earned
  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace sextant::storage

// SpaceReclaimer gives back the space of dropped segments, collected log and erased pages.
// Internal to store/.
//
// RocksDB never changes a table file, so a key that nobody needs, a *dead* one, takes space until
// its table is written again. RocksDB starts compactions by the size of what is written, and a
// deletion takes a few bytes, so an idle node would keep the space for ever. A compaction also
// needs space for all tables that it merges, which a full disk lacks. TableDropper and LogTables
// delete only the tables that are dead as a whole. The reclaimer rewrites the others, one at a time
// and in their level, which needs space only for the rest of that table.
//
// Thread-safety: any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "common/run/periodic_task.h"
#include "rocksdb/db.h"
#include "storage-node/store/disk_room.h"
#include "storage-node/store/replaced_versions.h"
#include "storage-node/store/segment_store.h"
#include "storage-node/store/table_removal.h"

namespace sextant::storage {

class SpaceReclaimer {
 public:
  // All of it outlives the reclaimer.
  struct Store {
    rocksdb::DB* db = nullptr;
    rocksdb::ColumnFamilyHandle* log = nullptr;
    rocksdb::ColumnFamilyHandle* pages = nullptr;
    ReplacedVersions* replaced = nullptr;
    DiskRoom* room = nullptr;
    const Scheduler* scheduler = nullptr;
    std::function<std::vector<SegmentState>()> states;  // durable ones, also of dropped segments
    std::function<void()> log_rewritten;
  };

  explicit SpaceReclaimer(Store store);

  // Both after the write is durable.
  void SegmentDropped(SegmentId segment);
  void LogCollected();
  // Collection turns a segment's log into page versions, in rounds. This version has only zeros.
  void PageErased(SegmentId segment, PageNo page, const page::PageImage& zeros);
  // The round has ended, and no read needs the older versions any more. They had about `bytes`.
  void VersionsReplaced(SegmentId segment, uint64_t bytes);

 private:
  // By segment: the first and the last page among which some are erased or dropped.
  using Emptied = std::map<SegmentId, std::pair<PageNo, PageNo>>;
  struct Table {
    TableName name;
    std::string smallest_key, largest_key;
    uint64_t bytes = 0, dead_bytes = 0;
  };
  // Which tables are looked at.
  struct Search {
    bool is_everywhere = false;
    // Such a table is rewritten if it has no samples.
    std::function<bool(const rocksdb::SstFileMetaData&)> is_suspect;
  };

  void Extend(Emptied* ranges, SegmentId segment, PageNo first, PageNo last);
  void NoteDroppedSegments();
  absl::Duration Step();
  // These return false if something has to wait, mostly for free space.
  bool ReclaimPages(const Emptied& emptied, bool has_rested, bool is_erasing);
  bool RewritePages(const Table& table);
  bool ReclaimLog(bool takes_all);
  // Returns those that are worth a rewrite. The one with the least left to copy comes first.
  std::vector<Table> FindTables(rocksdb::ColumnFamilyHandle* family, const Search& search,
                                const SkipKeys& skip) const;
  bool Rewrite(rocksdb::ColumnFamilyHandle* family, const Table& table, const SkipKeys& skip);

  const Store store_;
  std::mutex mutex_;  // of the two sets of ranges
  Emptied zeroed_;    // These have zeros already, and reads still need their older versions.
  Emptied emptied_;   // These have dead versions, and no search has covered them yet.
  std::atomic<uint64_t> replaced_bytes_;   // of versions, since all tables were looked at
  std::atomic<uint64_t> erased_bytes_{0};  // since the node last rested
  std::atomic<int> quiet_steps_{0};        // since the last round, while the database has shrunk
  std::atomic<bool> is_erasing_{false};    // since the last step began
  std::atomic<bool> has_zeros_{false};     // were written since the log was last collected
  // Of the task's thread.
  bool has_begun_ = false;
  bool has_earlier_erasures_ = true;  // The first search covers all tables.
  // Tables that an erasure has begun to empty, with the steps for which they still wait for it.
  std::map<std::string, int> postponed_;
  bool has_erased_ = false;  // and the log of those pages may still take space
  run::PeriodicTask task_;   // last: it uses the others
};

}  // namespace sextant::storage

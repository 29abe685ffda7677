// ReplacedVersions: which page versions no read can reach any more. Internal to store/.
//
// Each segment has a floor, which is at most its durable log start. A version is replaced if its
// page has an intact newer one at or below the floor. The log start moves only when those are
// durable, so no crash undoes the answer. Compactions drop such versions without a lookup, because
// the versions of a page lie together, newest first.
//
// Thread-safety: any thread.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "rocksdb/compaction_filter.h"
#include "rocksdb/db.h"
#include "storage-node/store/rocksdb_cursor.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

class ReplacedVersions final : public rocksdb::CompactionFilterFactory {
 public:
  // Judges the keys of one table in ascending order. It reads all tables in one pass, which costs a
  // fraction of a FindReplacement for each key. One thread uses it, for a short time.
  class Walk {
   public:
    enum class Verdict { kReplaced, kCurrent, kUnknown };

    Walk(ReplacedVersions* owner, const std::string& largest_key)
        : owner_(*owner), end_(largest_key + '\0') {}
    // kCurrent: the key is neither replaced nor deleted.
    Verdict Judge(const rocksdb::Slice& key);

   private:
    ReplacedVersions& owner_;
    const std::string end_;
    SegmentId segment_;
    std::optional<Cursor> cursor_;  // within that segment
  };

  // Nothing is replaced before this call. The database's compactions must end before `pages` does.
  void Start(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* pages,
             const std::vector<SegmentState>& states);
  // No read below `floor` is under way or will begin. It never rises above the log start.
  void RaiseFloor(SegmentId segment, Lsn floor);
  void BeforeWrite(const StoreWrite& write);
  void AfterDurableWrite(const StoreWrite& write);
  // Whether pages of this segment may lie under a range tombstone.
  bool MayHaveDroppedPages(SegmentId segment);

  // The version that has replaced the one with this key, in any table.
  std::optional<page::PageImage> FindReplacement(const rocksdb::Slice& key);

  const char* Name() const override { return "sextant.ReplacedVersions"; }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override;

 private:
  class Filter;
  struct Bounds {
    Lsn log_start, floor;
    bool was_dropped = false;
  };

  Lsn FloorOf(SegmentId segment);

  rocksdb::DB* db_ = nullptr;
  rocksdb::ColumnFamilyHandle* pages_ = nullptr;
  bool began_with_tombstones_ = true;
  std::mutex mutex_;
  std::map<SegmentId, Bounds> segments_;
};

}  // namespace sextant::storage

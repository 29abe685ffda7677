// PageCompactor: compacts the tables in which erased pages have replaced their older versions.
// Internal to store/.
//
// A deleted version keeps its space until a compaction reaches it. RocksDB starts compactions by
// the size of what is written, and a page of zeros takes a few bytes, so that may never happen.
// What is not done when the store is closed is left to RocksDB's own compactions.
//
// Thread-safety: any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <span>
#include <string_view>
#include <vector>

#include "common/run/periodic_task.h"
#include "rocksdb/db.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

class PageCompactor {
 public:
  // Both outlive it.
  PageCompactor(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* pages);
  ~PageCompactor();
  PageCompactor(const PageCompactor&) = delete;
  PageCompactor& operator=(const PageCompactor&) = delete;

  // A round of collection writes versions in ascending order, and then drops the older ones.
  void NoteWritten(SegmentId segment, PageNo page, std::string_view bytes);
  void NoteDropped(SegmentId segment, std::span<const PageVersion> kept);

 private:
  // The erased pages of a segment's latest round.
  struct Round {
    std::vector<PageNo> pages;
    size_t page_bytes = 0;
  };
  // Consecutive pages, about as many as one table holds.
  struct Stretch {
    SegmentId segment;
    PageNo begin, end;
    auto operator<=>(const Stretch&) const = default;
  };
  struct Garbage {
    uint64_t bytes = 0;
    Instant due;  // for a look at it
  };

  absl::Duration Step();
  bool IsWorthCompacting(const Stretch& stretch, uint64_t garbage_bytes) const;
  rocksdb::Status Compact(const Stretch& stretch);

  rocksdb::DB* const db_;
  rocksdb::ColumnFamilyHandle* const pages_;
  std::atomic<bool> is_cancelled_{false};
  std::mutex mutex_;
  std::map<SegmentId, Round> rounds_;
  std::map<Stretch, Garbage> garbage_;
  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace sextant::storage

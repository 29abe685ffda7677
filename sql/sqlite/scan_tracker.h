// ScanTracker: predicts which pages the scans of a connection will read next. Pure.
//
// It is told of every page that SQLite reads, recognises scans of b-trees in either direction, and
// returns the pages to prefetch. scan_tracker.cc explains how.
#pragma once

#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

#include "sql/sqlite/read_ahead.h"
#include "sql/sqlite/recent_nodes.h"

namespace sextant::sql {

class ScanTracker {
 public:
  // A scan prefetches up to twice `window` pages.
  explicit ScanTracker(uint64_t window = 64) : window_(window), by_number_(window) {}

  // `is_missing` means that the page is not cached. Returns the pages to fetch, which lie below
  // `end`.
  std::vector<PageNo> BeforeRead(PageNo page, bool is_missing, PageNo end) {
    has_missed_ |= is_missing;
    ++reads_;
    return is_idle() ? std::vector<PageNo>() : Track(page, is_missing, end);
  }
  template <typename Page>
  void AfterRead(PageNo page, const std::shared_ptr<const Page>& read) {
    if (!is_idle() && IsInteriorPage(read->bytes))
      AddNode(page, changes::PageBytes(read, &read->bytes));
  }
  // Whether the page of the last BeforeRead belongs to a scan.
  bool is_scanning() const { return is_scanning_; }
  // Whether many pages were read since EndScans, and none was missing. Nothing is tracked then.
  bool is_idle() const { return !has_missed_ && reads_ > kTrackedHits; }
  // Forgets the scans at the end of a statement, and frees most of the memory.
  void EndScans();

 private:
  struct Scan {
    TreePlace next;       // The scan is expected to read this child of its parent next.
    int direction = 1;    // It is 1 for a scan to the right, and -1 for one to the left.
    uint64_t length = 0;  // It counts the pages read. With 0, the scan would continue `ended_`.
    uint64_t ahead = 0;   // It counts the pages from `next` on that are already requested.
  };

  // Tracking would cost a long statement a tenth of its time even if all its pages are cached.
  static constexpr uint64_t kTrackedHits = 256;

  std::vector<PageNo> Track(PageNo page, bool is_missing, PageNo end);
  void AddNode(PageNo page, changes::PageBytes bytes);
  void Advance(Scan scan, std::vector<PageNo>* pages);
  void Expect(Scan scan);

  const uint64_t window_;
  ReadAhead by_number_;
  RecentNodes nodes_{128};
  std::unordered_map<uint64_t, Scan> expected_;  // The key is the number of the next page.
  Scan ended_;                                   // It has read its parent's last child.
  int nodes_to_try_ = 0;                         // It counts down the guesses at its next parent.
  bool misses_next_parent_ = false;  // The next unexpected miss is taken for that parent.
  bool is_scanning_ = false;
  uint64_t reads_ = 0;  // These two count from EndScans on.
  bool has_missed_ = false;
};

}  // namespace sextant::sql

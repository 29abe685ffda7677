// ScanTracker: which pages the scans of a connection will read next. Pure.
//
// A scan reads the children of an interior page one after another, in either direction. Each miss
// may begin one, so both neighbours of a missed page are expected. A scan that has met a few
// expectations stays as far ahead as it has come, up to a window. Other reads do not disturb it.
// Overflow chains and copies of the file have no tree, and are followed by number (read_ahead.h).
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
  explicit ScanTracker(uint64_t window = 64) : window_(window), by_number_(window) {}

  // Returns the pages to fetch, which lie below `end`.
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
  // Whether many pages were read since EndScans, and none was missing.
  bool is_idle() const { return !has_missed_ && reads_ > kTrackedHits; }
  // Frees most of the memory.
  void EndScans();

 private:
  struct Scan {
    TreePlace next;
    int direction = 1;
    uint64_t length = 0;  // It counts the pages so far. With 0, the scan continues `ended_`.
    uint64_t ahead = 0;   // So many pages from `next` on are asked for.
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
  std::unordered_map<uint64_t, Scan> expected_;  // by the next page
  Scan ended_;                                   // It has read the last child of its parent.
  int nodes_to_try_ = 0;             // So many interior pages may still be its next parent.
  bool misses_next_parent_ = false;  // The next miss is taken for that page.
  bool is_scanning_ = false;
  uint64_t reads_ = 0;  // These two count from EndScans on.
  bool has_missed_ = false;
};

}  // namespace sextant::sql

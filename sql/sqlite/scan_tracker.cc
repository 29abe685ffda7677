// Recognises the scans of b-trees from the pages that SQLite reads.
//
// SQLite tells its file only the number of the page that it wants. Those numbers predict nothing
// for a descending scan, or for a table that was filled in random order. The interior pages do: a
// scan reads the children of one parent in order, and SQLite has read that parent just before.
//
// The tracker therefore keeps the recent interior pages (`nodes_`), and a table of guesses
// (`expected_`), each of the form "if this page is read next, it continues that scan".
//
// 1. Any miss may be the start of a scan, so it adds guesses for its left and its right sibling.
// 2. A read of an expected page moves that guess on by one sibling.
// 3. A guess that has lasted for kShortestScan pages is a scan. It prefetches the next siblings,
//    the more the longer it has lasted, because the statement may end at any row.
// 4. After the last child of its parent, the scan continues below the next parent with the length
//    that it had (AddNode).
//
// For example, let a parent have the children 17, 4, 90, 23, 8, 61 and so on. A miss of 4 expects
// 17 and 90. The reads of 90, 23 and 8 confirm the scan to the right, and the read of 8 prefetches
// eight siblings, from 61 on.
//
// Overflow chains and copies of the whole file follow no tree, so `by_number_` (read_ahead.h) also
// watches for rising page numbers.
//
// Invariants:
// - A guess is found only by the page that it expects. Other reads, such as the lookups of a join,
//   do not disturb a scan, and several scans can run at once.
// - A page has at most one guess, and there are at most kMaxExpectedPages.
// - A scan prefetches only children of its current parent, and each of them once.
// - The result is only a hint. The interior pages may be out of date, which wastes fetches, but
//   never changes what SQLite reads.
#include "sql/sqlite/scan_tracker.h"

#include <algorithm>
#include <utility>

namespace sextant::sql {
namespace {

// Lookups may read a few neighbouring pages by chance, so a shorter run prefetches nothing.
constexpr uint64_t kShortestScan = 4;
constexpr size_t kMaxExpectedPages = 1024;
// Between statements, a connection keeps its interior pages only if they are this few.
constexpr size_t kMaxIdleNodes = 8;
// The rows of the last leaf may lead to lookups in other trees before the scan reaches its next
// parent. That parent may therefore be any of this many interior pages.
constexpr int kNodesToNextParent = 512;

}  // namespace

std::vector<PageNo> ScanTracker::Track(PageNo page, bool is_missing, PageNo end) {
  std::vector<PageNo> pages;
  const ReadAhead::Range range = by_number_.Read(page, end);
  is_scanning_ = by_number_.is_scanning();
  // An expected page advances its scan even if it is cached, as the prefetched ones are.
  if (auto scan = expected_.extract(page.value())) {
    Advance(std::move(scan.mapped()), &pages);
  } else if (is_missing) {
    // The miss of a scan's next parent is part of that scan, although no guess names the page.
    is_scanning_ |= std::exchange(misses_next_parent_, false);
    if (const std::optional<TreePlace> place = nodes_.FindParent(page)) {
      // Many random lookups below one parent would in time confirm a guess by chance. Unlike a
      // scan, they miss other children in between, so such a miss drops the unconfirmed guesses.
      std::erase_if(expected_, [&](const auto& each) {
        return each.second.next.siblings == place->siblings && each.second.length < kShortestScan;
      });
      for (const int direction : {1, -1})
        Expect({{nullptr, place->siblings, place->index + direction}, direction, 1});
    }
  }
  std::erase_if(pages, [end](PageNo each) { return each >= end; });
  for (uint64_t i = 0; i < range.count; ++i) pages.push_back(range.first + i);
  return pages;
}

// The scan has read the page that it expected. Appends the pages to prefetch to `pages`.
void ScanTracker::Advance(Scan scan, std::vector<PageNo>* pages) {
  // The first guess at the next parent that comes true inherits the length of the ended scan.
  if (scan.length == 0) scan.length = std::exchange(ended_.length, 0);
  const std::vector<PageNo>& siblings = *scan.next.siblings;
  size_t& index = scan.next.index;
  // `left` is the number of siblings that remain in the scan's direction.
  const uint64_t left = scan.direction > 0 ? siblings.size() - 1 - index : index;
  index += scan.direction;
  scan.ahead -= std::min<uint64_t>(scan.ahead, 1);
  if (++scan.length < kShortestScan) return Expect(std::move(scan));
  is_scanning_ = true;
  // When fewer than `distance` pages are requested ahead, the scan fills up to twice that number.
  // The requests thus leave in batches, and before the scan runs out of pages. If the pages also
  // have rising numbers, `by_number_` has requested them, and a second request would split its
  // batches.
  const uint64_t distance = std::min(scan.length, window_);
  if (scan.ahead < distance && !by_number_.is_scanning()) {
    for (; scan.ahead < std::min(2 * distance, left); ++scan.ahead)
      pages->push_back(siblings[index + scan.direction * scan.ahead]);
  }
  if (left > 0) return Expect(std::move(scan));
  // The parent has no more children, so AddNode looks for the next parent.
  ended_ = std::move(scan);
  misses_next_parent_ = true;
  nodes_to_try_ = kNodesToNextParent;
}

// Stores the guess under its next page. Where guesses compete, for one page or for space in the
// table, the longer one stays, because it is more likely to be a scan.
void ScanTracker::Expect(Scan scan) {
  // The index is unsigned, so this also drops a guess that has run off the left end.
  if (scan.next.index >= scan.next.siblings->size()) return;
  if (expected_.size() == kMaxExpectedPages) {
    for (uint64_t least = 2; expected_.size() > kMaxExpectedPages / 2; least *= 2)
      std::erase_if(expected_, [least](const auto& each) { return each.second.length < least; });
  }
  const PageNo page = (*scan.next.siblings)[scan.next.index];
  Scan& known = expected_[page.value()];
  if (known.length <= scan.length) known = std::move(scan);
}

// SQLite has read this interior page. If a scan has just ended, the page may be its next parent. So
// the page's first child is expected, or its last one for a scan to the left.
void ScanTracker::AddNode(PageNo page, changes::PageBytes bytes) {
  nodes_.Add(page, std::move(bytes));
  if (ended_.length == 0 || nodes_to_try_ == 0) return;
  --nodes_to_try_;
  const auto children = nodes_.FirstChildOf(page).siblings;
  Expect({{nullptr, children, ended_.direction > 0 ? 0 : children->size() - 1}, ended_.direction});
}

void ScanTracker::EndScans() {
  if (nodes_.size() > kMaxIdleNodes) nodes_.Clear();
  if (!expected_.empty()) expected_.clear();
  ended_ = {};
  reads_ = 0;
  has_missed_ = misses_next_parent_ = false;
}

}  // namespace sextant::sql

// See scan_tracker.h.
#include "sql/sqlite/scan_tracker.h"

#include <algorithm>
#include <utility>

namespace sextant::sql {
namespace {

constexpr uint64_t kShortestScan = 4;
constexpr size_t kMaxExpectedPages = 1024;
constexpr size_t kMaxIdleNodes = 8;
// The rows of the last leaf may lead to lookups before the scan reaches its next parent.
constexpr int kNodesToNextParent = 512;

}  // namespace

std::vector<PageNo> ScanTracker::Track(PageNo page, bool is_missing, PageNo end) {
  std::vector<PageNo> pages;
  const ReadAhead::Range range = by_number_.Read(page, end);
  is_scanning_ = by_number_.is_scanning();
  if (auto scan = expected_.extract(page.value())) {
    Advance(std::move(scan.mapped()), &pages);
  } else if (is_missing) {
    is_scanning_ |= std::exchange(misses_next_parent_, false);
    if (const std::optional<TreePlace> place = nodes_.FindParent(page)) {
      // Lookups also meet neighbours by chance, but miss other children in between.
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

void ScanTracker::Advance(Scan scan, std::vector<PageNo>* pages) {
  if (scan.length == 0) scan.length = std::exchange(ended_.length, 0);
  const std::vector<PageNo>& siblings = *scan.next.siblings;
  size_t& index = scan.next.index;
  const uint64_t left = scan.direction > 0 ? siblings.size() - 1 - index : index;
  index += scan.direction;
  scan.ahead -= std::min<uint64_t>(scan.ahead, 1);
  if (++scan.length < kShortestScan) return Expect(std::move(scan));
  is_scanning_ = true;
  // Pages that lie in order are asked for already, and a second request would split the batches.
  const uint64_t distance = std::min(scan.length, window_);
  if (scan.ahead < distance && !by_number_.is_scanning()) {
    for (; scan.ahead < std::min(2 * distance, left); ++scan.ahead)
      pages->push_back(siblings[index + scan.direction * scan.ahead]);
  }
  if (left > 0) return Expect(std::move(scan));
  ended_ = std::move(scan);
  misses_next_parent_ = true;
  nodes_to_try_ = kNodesToNextParent;
}

void ScanTracker::Expect(Scan scan) {
  if (scan.next.index >= scan.next.siblings->size()) return;
  if (expected_.size() == kMaxExpectedPages) {
    for (uint64_t least = 2; expected_.size() > kMaxExpectedPages / 2; least *= 2)
      std::erase_if(expected_, [least](const auto& each) { return each.second.length < least; });
  }
  const PageNo page = (*scan.next.siblings)[scan.next.index];
  Scan& known = expected_[page.value()];
  if (known.length <= scan.length) known = std::move(scan);
}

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

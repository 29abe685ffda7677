// ReadAhead: tells a scan from other reads, and which pages it will want next. Pure.
//
// A table that was filled in order lies in pages of rising number, so a scan reads upwards with few
// gaps. Once a connection has done so for a while, what follows is asked for in one request, twice
// as much each time, up to a bound. The next request leaves when the scan has reached the pages of
// the last one. A few reads elsewhere, such as of the next interior page, do not end the scan.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/base/ids.h"

namespace sextant::sql {

class ReadAhead {
 public:
  static constexpr uint64_t kMaxGap = 4;     // interior pages, pages of others
  static constexpr int kStepsToBelieve = 4;  // upwards, before anything is fetched
  static constexpr int kMaxDetour = 4;       // reads in a row
  static constexpr uint64_t kFirstPages = 8;

  explicit ReadAhead(uint64_t max_pages = 64) : max_pages_(std::max(max_pages, kFirstPages)) {}

  struct Range {
    PageNo first;
    uint64_t count = 0;
  };
  // `page` is read. What to fetch, below `end`.
  Range Read(PageNo page, PageNo end) {
    const bool is_upwards = page > last_ && page - last_ <= kMaxGap;
    if (page == last_) return {};
    if (!is_upwards && steps_ >= kStepsToBelieve && ++detour_ <= kMaxDetour) return {};
    detour_ = 0;
    last_ = page;
    if (!is_upwards) {
      steps_ = 0;
      return {};
    }
    if (++steps_ < kStepsToBelieve) return {};
    if (steps_ == kStepsToBelieve) {
      pages_ = kFirstPages;
      fetched_ = page.Next();
    } else if (page + pages_ < fetched_) {
      return {};
    }
    const PageNo first = std::max(fetched_, page.Next());
    if (first >= end) return {};
    const uint64_t count = std::min(pages_, end - first);
    fetched_ = first + count;
    pages_ = std::min(pages_ * 2, max_pages_);
    return {first, count};
  }
  // Whether the last page that was read belongs to a scan.
  bool is_scanning() const { return steps_ >= kStepsToBelieve && detour_ == 0; }

 private:
  uint64_t max_pages_;
  PageNo last_;
  int steps_ = 0;
  int detour_ = 0;
  uint64_t pages_ = kFirstPages;
  PageNo fetched_;  // what lies below it was asked for
};

}  // namespace sextant::sql

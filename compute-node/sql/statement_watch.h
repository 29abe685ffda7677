// StatementWatch: how many reads a node ran, and which statements took long lately.
//
// A quick statement costs an addition and a comparison. Of a slow one the shape is kept: its text
// without values, comments and spare blanks, so that nothing of the data is in it, and runs with
// other values count as the same.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "common/base/instant.h"

namespace sextant::sql {

// What the pages cost that were not in memory.
struct PageCosts {
  uint64_t fetched_pages = 0;
  uint64_t waits = 0;
};

struct SlowStatement {
  std::string shape;
  uint64_t runs = 0;  // that took long
  absl::Duration total, longest;
  Instant last;  // when the last of them ended
  PageCosts pages;
};

class StatementWatch {
 public:
  static constexpr absl::Duration kSlow = absl::Milliseconds(10);
  static constexpr absl::Duration kRemembered = absl::Minutes(10);
  static constexpr size_t kMost = 50;

  // A statement ended at `now`. `is_read`: it has read, and did so to its end.
  void Note(std::string_view sql, absl::Duration took, Instant now, bool is_read,
            PageCosts pages = {}) {
    if (pages.fetched_pages > 0) fetched_pages_ += pages.fetched_pages;
    if (pages.waits > 0) page_waits_ += pages.waits;
    if (is_read) reads_.fetch_add(1, std::memory_order_relaxed);
    if (took >= kSlow) NoteSlow(sql, took, now, pages);
  }

  uint64_t reads() const { return reads_.load(std::memory_order_relaxed); }
  PageCosts page_costs() const { return {fetched_pages_, page_waits_}; }
  // Those that ran within kRemembered, the one with the longest run first.
  std::vector<SlowStatement> Slowest(Instant now) const;

 private:
  void NoteSlow(std::string_view sql, absl::Duration took, Instant now, PageCosts pages);

  std::atomic<uint64_t> reads_{0}, fetched_pages_{0}, page_waits_{0};
  mutable std::mutex mutex_;
  std::map<std::string, SlowStatement> slow_;  // by shape; at most kMost
};

}  // namespace sextant::sql

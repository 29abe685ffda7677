// The sizes at which a write transaction changes its ways: docs/design/large-transactions.md.
#pragma once

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"
#include "sql/session/memory_budget.h"

namespace sextant::sql {

inline constexpr uint64_t kDefaultLargeBytes = 32 << 20;
inline constexpr uint64_t kNoSpillLimit = INT64_MAX;

// All sizes are those of changed pages.
struct TransactionLimits {
  // SQLite's cache holds this much. A transaction that changes more is large.
  uint64_t large_bytes() const { return std::min(cache_bytes, spill_bytes); }

  uint64_t cache_bytes = kDefaultLargeBytes;
  // The overlay and each journal continue in a file beyond this, or beyond their MemoryShare.
  uint64_t spill_bytes = kNoSpillLimit;
  // One mini-transaction has all its pages in memory, so it may have this much.
  uint64_t max_unstaged_bytes = 1 << 30;
  // Each wait of a large commit may take at least this long, whatever its request has left.
  absl::Duration commit_timeout = absl::Seconds(10);
};

// How much of --sql-memory the overlay or a journal may have, if it has `held` now. That is half of
// what a reservation could get, so any number of them leave some for what cannot go to a file.
inline uint64_t MemoryShare(uint64_t held) {
  const int64_t left = HeapBudget().limit() / 4 * 3 - HeapBudget().used();
  return std::max<int64_t>(left + static_cast<int64_t>(held), 0) / 2;
}

}  // namespace sextant::sql

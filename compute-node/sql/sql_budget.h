// What all SQL of this process may take together: SQLite's memory, and its temporary files.
//
// These are the last nets, under the limits that each session has: sorts and temporary tables go to
// files (temp_file.h), idle sessions share connections (executor.h).
//
// Thread-safety: all functions from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "absl/status/status.h"

struct sqlite3_mem_methods;

namespace sextant::sql {

class Budget {
 public:
  explicit constexpr Budget(int64_t limit) : limit_(limit) {}

  void SetLimit(int64_t bytes) { limit_.store(bytes, std::memory_order_relaxed); }
  int64_t limit() const { return limit_.load(std::memory_order_relaxed); }
  int64_t used() const { return used_.load(std::memory_order_relaxed); }
  // Whether `more` would still be within the limit.
  bool HasRoom(int64_t more) const { return used() <= limit() - more; }

  // Within the limit or not at all.
  bool Take(int64_t bytes) {
    if (used_.fetch_add(bytes, std::memory_order_relaxed) <= limit() - bytes) return true;
    Add(-bytes);
    return false;
  }
  // What has been taken whatever the limit is, or, below zero, is given back.
  void Add(int64_t bytes) { used_.fetch_add(bytes, std::memory_order_relaxed); }

 private:
  std::atomic<int64_t> limit_;
  std::atomic<int64_t> used_{0};
};

inline constexpr int64_t kDefaultHeapBytes = 4ll << 30;
inline constexpr int64_t kDefaultTempBytes = 16ll << 30;

// Counted to within 64 KiB a thread. Large pieces are refused beyond the limit. Small ones are
// refused only under a MemoryWatch, because a rollback needs some too.
Budget& HeapBudget();
Budget& TempBudget();

// RESOURCE_EXHAUSTED: names the limit, its flag, and what can be done.
absl::Status HeapUsedUp();
absl::Status TempUsedUp();

// Makes SQLite's heap count against HeapBudget(); for SQLITE_CONFIG_MALLOC.
const sqlite3_mem_methods& CountedHeap();

// While it exists, each further MiB that SQLite allocates on this thread needs the consent of
// `has_room`; without it the allocation fails. The first MiB is free, so that a small statement
// such as ROLLBACK always runs. This covers what the progress handler cannot: compiling, and single
// instructions that allocate much. Watches do not nest.
class MemoryWatch {
 public:
  explicit MemoryWatch(std::function<bool()> has_room);
  ~MemoryWatch();
  MemoryWatch(const MemoryWatch&) = delete;
  MemoryWatch& operator=(const MemoryWatch&) = delete;

 private:
  const std::function<bool()> has_room_;
};

}  // namespace sextant::sql

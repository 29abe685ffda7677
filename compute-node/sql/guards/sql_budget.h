// What all SQL of this process may take together of SQLite's memory.
//
// This is the last net, under the limits that each session has: sorts and temporary tables go to
// files (sql/sqlite/temp_file.h), idle sessions share connections (executor.h).
//
// Thread-safety: all functions from any thread.
#pragma once

#include <cstdint>
#include <functional>

#include "sql/session/memory_budget.h"

struct sqlite3_mem_methods;

namespace sextant::sql {

// Makes SQLite's heap count against HeapBudget(); for SQLITE_CONFIG_MALLOC.
// Counted to within 64 KiB a thread. Large pieces are refused beyond the limit. Small ones are
// refused only under a MemoryWatch, because a rollback needs some too.
const sqlite3_mem_methods& CountedHeap();

// While it exists, each further MiB that SQLite allocates on this thread needs the consent of
// `has_room`; without it the allocation fails. The first MiB is free, so that a small statement
// such as ROLLBACK always runs. This covers what the progress handler cannot: compiling, and single
// instructions that allocate much. A watch within another one has no effect.
class MemoryWatch {
 public:
  explicit MemoryWatch(std::function<bool()> has_room);
  ~MemoryWatch();
  MemoryWatch(const MemoryWatch&) = delete;
  MemoryWatch& operator=(const MemoryWatch&) = delete;

 private:
  const std::function<bool()> has_room_;
};

// While it exists, it takes the place of any watch or cap of this thread. `may_take` gets all that
// SQLite would then have taken since the cap began. It is asked for each 64 KiB. If it is null,
// the thread has no cap meanwhile.
class MemoryCap {
 public:
  explicit MemoryCap(std::function<bool(int64_t bytes)> may_take);
  ~MemoryCap();
  MemoryCap(const MemoryCap&) = delete;
  MemoryCap& operator=(const MemoryCap&) = delete;

  bool MayGrow(int64_t bytes);

 private:
  const std::function<bool(int64_t)> may_take_;
  MemoryCap* const outer_;
  const int64_t allowance_before_;
  int64_t unasked_ = 0;
};

}  // namespace sextant::sql

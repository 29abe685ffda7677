// ScopedMemoryLimit: sets --sql-memory for the duration of a test.
#pragma once

#include <cstdint>

#include "sql/session/memory_budget.h"

namespace sextant::sql {

class ScopedMemoryLimit {
 public:
  explicit ScopedMemoryLimit(int64_t bytes) { HeapBudget().SetLimit(bytes); }
  ~ScopedMemoryLimit() { HeapBudget().SetLimit(before_); }
  ScopedMemoryLimit(const ScopedMemoryLimit&) = delete;

 private:
  const int64_t before_ = HeapBudget().limit();
};

}  // namespace sextant::sql

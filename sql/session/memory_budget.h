// The memory that all SQL of a process may use together (--sql-memory).
//
// SQLite's heap counts against it, and so does everything that a request needs on its way there:
// its bytes, tokens and parsed JSON, prepared statements, and answers that are collected.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/status/status.h"

namespace sextant::sql {

// Thread-safe.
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
inline constexpr int64_t kMinHeapBytes = 16 << 20;  // SQL does not start with less

Budget& HeapBudget();
// RESOURCE_EXHAUSTED: names the limit, its flag, and what can be done.
absl::Status HeapUsedUp();

// A part of HeapBudget() that is returned on destruction. Not thread-safe.
//
// Reservations leave the last quarter of the budget to running statements. The first
// kUncountedBytes of each are free, so a COMMIT or ROLLBACK is never refused, and small requests
// do not contend for the shared counter.
class MemoryReservation {
 public:
  static constexpr size_t kUncountedBytes = 16 << 10;

  MemoryReservation() = default;
  MemoryReservation(MemoryReservation&& other) noexcept : bytes_(std::exchange(other.bytes_, 0)) {}
  MemoryReservation& operator=(MemoryReservation&& other) noexcept {
    std::swap(bytes_, other.bytes_);
    return *this;
  }
  ~MemoryReservation() { Set(0); }

  size_t bytes() const { return bytes_; }
  // Both fail with HeapUsedUp(), and then change nothing.
  absl::Status Resize(size_t bytes);
  absl::Status Grow(size_t more) { return Resize(bytes_ + more); }
  // Ignores the limit: for memory that is released, or that is in use already.
  void Set(size_t bytes);

 private:
  size_t bytes_ = 0;
};

}  // namespace sextant::sql

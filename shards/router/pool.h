// Pool: objects that are costly to make, and that one thread uses at a time. Thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace sextant::shard {

template <typename T>
class Pool {
 public:
  struct GiveBack {
    Pool* pool = nullptr;
    void operator()(T* object) const { pool->Keep(std::unique_ptr<T>(object)); }
  };
  // It must not outlive the pool.
  using Lease = std::unique_ptr<T, GiveBack>;
  using Make = std::function<absl::StatusOr<std::unique_ptr<T>>()>;

  explicit Pool(Make make) : make_(std::move(make)) {}

  absl::StatusOr<Lease> Take() {
    if (const std::lock_guard lock(mutex_); !idle_.empty()) {
      Lease lease(idle_.back().release(), {this});
      idle_.pop_back();
      return lease;
    }
    absl::StatusOr<std::unique_ptr<T>> made = make_();
    if (!made.ok()) return made.status();
    return Lease(made->release(), {this});
  }

 private:
  static constexpr size_t kMaxIdle = 16;

  void Keep(std::unique_ptr<T> object) {
    const std::lock_guard lock(mutex_);
    if (idle_.size() < kMaxIdle) idle_.push_back(std::move(object));
  }

  const Make make_;
  std::mutex mutex_;
  std::vector<std::unique_ptr<T>> idle_;
};

}  // namespace sextant::shard

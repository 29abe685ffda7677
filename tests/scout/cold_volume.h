// ColdVolume: a MemoryVolume with a cache of limited size, whose fetches take no time. Thread-safe.
#pragma once

#include <deque>
#include <mutex>
#include <set>
#include <utility>
#include <vector>

#include "tests/support/sql/memory_volume.h"

namespace sextant::sql {

class ColdVolume final : public MemoryVolume {
 public:
  // A fetch of any number of pages is one round trip.
  struct Traffic {
    uint64_t round_trips = 0, pages = 0, peeks = 0;
    std::set<PageNo> unused;
  };

  ColdVolume(uint32_t page_bytes, size_t capacity)
      : MemoryVolume({.page_bytes = page_bytes, .pages = 1 << 28}), capacity_(capacity) {}

  // Returns the traffic since the last call.
  Traffic EmptyCache() {
    const std::lock_guard lock(cache_mutex_);
    cached_.clear();
    order_.clear();
    return std::exchange(traffic_, {});
  }

  uint64_t CachePages() const override { return capacity_; }
  absl::StatusOr<compute::PageRef> ReadPage(const compute::ReadView& view, PageNo page) override {
    const std::lock_guard lock(cache_mutex_);
    if (view.patience() == absl::ZeroDuration() && !IsCached(page))
      return absl::DeadlineExceededError("not in memory");
    Fetch(view, {page});
    traffic_.unused.erase(page);
    used_.insert(page);
    return MemoryVolume::ReadPage(view, page);
  }
  void ReadPageAsync(const compute::ReadView& view, PageNo page, PageCallback done) override {
    Prefetch(view, {page});
    done(MemoryVolume::ReadPage(view, page));
  }
  compute::PageRef PeekPage(const compute::ReadView& view, PageNo page) override {
    const std::lock_guard lock(cache_mutex_);
    ++traffic_.peeks;
    return IsCached(page) ? MemoryVolume::PeekPage(view, page) : nullptr;
  }
  void Prefetch(const compute::ReadView& view, const std::vector<PageNo>& pages) override {
    const std::lock_guard lock(cache_mutex_);
    Fetch(view, pages);
  }

  // It runs for each round trip. Set it while no statement runs.
  std::function<void()> on_fetch = [] {};

 private:
  bool IsCached(PageNo page) const { return page == PageNo(0) || cached_.contains(page); }
  void Fetch(const compute::ReadView& view, const std::vector<PageNo>& pages) {
    uint64_t count = 0;
    for (const PageNo page : pages) {
      if (IsCached(page)) continue;
      ++count;
      cached_.insert(page);
      order_.push_back(page);
      traffic_.unused.insert(page);
    }
    if (count == 0) return;
    for (; order_.size() > capacity_; order_.pop_front()) {
      if (used_.erase(order_.front()) > 0) {
        order_.push_back(order_.front());
      } else {
        cached_.erase(order_.front());
      }
    }
    ++traffic_.round_trips;
    traffic_.pages += count;
    if (view.fetch_counter() != nullptr) *view.fetch_counter() += count;
    on_fetch();
  }

  const size_t capacity_;
  std::mutex cache_mutex_;
  std::set<PageNo> cached_, used_;
  std::deque<PageNo> order_;
  Traffic traffic_;
};

}  // namespace sextant::sql

// PageCache: one version of each page, the least recently used dropped first. Not thread-safe.
#pragma once

#include <cstdint>
#include <list>
#include <unordered_map>
#include <utility>

#include "client/extension/page_source.h"

namespace sextant::extension {

class PageCache {
 public:
  explicit PageCache(uint64_t max_bytes) : max_bytes_(max_bytes) {}

  // null: there is none that is right for this read point.
  PageRef Find(uint64_t page, uint64_t read_point) {
    const auto found = entries_.find(page);
    if (found == entries_.end()) return nullptr;
    const PageRef& version = found->second->second;
    if (read_point < version->lsn || read_point > version->read_point) return nullptr;
    by_use_.splice(by_use_.begin(), by_use_, found->second);
    return version;
  }

  void Keep(uint64_t page, PageRef version) {
    const auto found = entries_.find(page);
    if (found != entries_.end()) Drop(found->second);
    bytes_ += version->bytes.size();
    by_use_.emplace_front(page, std::move(version));
    entries_[page] = by_use_.begin();
    while (bytes_ > max_bytes_ && by_use_.size() > 1) Drop(std::prev(by_use_.end()));
  }

 private:
  using ByUse = std::list<std::pair<uint64_t, PageRef>>;

  void Drop(ByUse::iterator entry) {
    bytes_ -= entry->second->bytes.size();
    entries_.erase(entry->first);
    by_use_.erase(entry);
  }

  const uint64_t max_bytes_;
  uint64_t bytes_ = 0;
  ByUse by_use_;
  std::unordered_map<uint64_t, ByUse::iterator> entries_;
};

}  // namespace sextant::extension

// PageSlots: where a file keeps the used pages of a sparse volume.
//
// Neighbouring pages share an extent of the file, so memory is a few bytes for each 64 of them.
// An extent without used pages is taken again.
#pragma once

#include <bit>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace sextant::backup {

class PageSlots {
 public:
  // The page's place in the file, in pages. nullopt: it is not in use.
  std::optional<uint64_t> Find(uint64_t page) const {
    const auto found = extents_.find(page / kExtentPages);
    if (found == extents_.end() || (found->second.used & BitOf(page)) == 0) return std::nullopt;
    return found->second.slot * kExtentPages + page % kExtentPages;
  }

  // The same for a page that is in use from now on.
  uint64_t Add(uint64_t page) {
    const auto [it, is_new] = extents_.try_emplace(page / kExtentPages, Extent{extents_.size()});
    if (is_new && !free_.empty()) {
      it->second.slot = free_.back();
      free_.pop_back();
    }
    it->second.used |= BitOf(page);
    return it->second.slot * kExtentPages + page % kExtentPages;
  }

  void Remove(uint64_t page) {
    const auto found = extents_.find(page / kExtentPages);
    if (found == extents_.end()) return;
    found->second.used &= ~BitOf(page);
    if (found->second.used != 0) return;
    free_.push_back(found->second.slot);
    extents_.erase(found);
  }

  // The first used page from `page` on.
  std::optional<uint64_t> NextUsed(uint64_t page) const {
    for (auto it = extents_.lower_bound(page / kExtentPages); it != extents_.end(); ++it) {
      const uint64_t first = it->first * kExtentPages;
      const uint64_t used = it->second.used & (first < page ? ~(BitOf(page) - 1) : UINT64_MAX);
      if (used != 0) return first + static_cast<uint64_t>(std::countr_zero(used));
    }
    return std::nullopt;
  }

 private:
  static constexpr uint64_t kExtentPages = 64;
  static uint64_t BitOf(uint64_t page) { return uint64_t{1} << page % kExtentPages; }

  struct Extent {
    uint64_t slot = 0;
    uint64_t used = 0;  // a bit for each page
  };
  std::map<uint64_t, Extent> extents_;
  std::vector<uint64_t> free_;  // slots
};

}  // namespace sextant::backup

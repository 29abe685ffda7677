// PageSet: an ordered set of pages, which takes a few bits for each page of a run.
#pragma once

#include <bit>
#include <cstdint>
#include <optional>

#include "absl/container/btree_map.h"
#include "common/base/ids.h"

namespace sextant::sql {

class PageSet {
 public:
  uint64_t size() const { return size_; }
  bool Has(PageNo page) const {
    const auto word = words_.find(page.value() / kBits);
    return word != words_.end() && (word->second & BitOf(page)) != 0;
  }

  // False: it was in the set already.
  bool Add(PageNo page) {
    uint64_t& word = words_[page.value() / kBits];
    if ((word & BitOf(page)) != 0) return false;
    word |= BitOf(page);
    ++size_;
    return true;
  }
  void Remove(PageNo page) {
    if (!Has(page)) return;
    --size_;
    if ((words_[page.value() / kBits] &= ~BitOf(page)) == 0) words_.erase(page.value() / kBits);
  }

  // The lowest page that is not below `from`.
  std::optional<PageNo> First(PageNo from = PageNo(0)) const {
    const uint64_t index = from.value() / kBits;
    for (auto word = words_.lower_bound(index); word != words_.end(); ++word) {
      const uint64_t bits = word->first == index ? word->second & ~(BitOf(from) - 1) : word->second;
      if (bits != 0) return PageNo(word->first * kBits + std::countr_zero(bits));
    }
    return std::nullopt;
  }

  // It stays valid while the set changes.
  struct Iterator {
    PageNo operator*() const { return *page; }
    void operator++() { page = set->First(page->Next()); }
    bool operator==(const Iterator&) const = default;

    const PageSet* set;
    std::optional<PageNo> page;
  };
  Iterator begin() const { return {this, First()}; }
  Iterator end() const { return {this, std::nullopt}; }

 private:
  static constexpr uint64_t kBits = 64;
  static uint64_t BitOf(PageNo page) { return uint64_t{1} << (page.value() % kBits); }

  absl::btree_map<uint64_t, uint64_t> words_;
  uint64_t size_ = 0;
};

}  // namespace sextant::sql

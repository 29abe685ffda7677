// KnownCopies: the newest known copy of each data directory that was ever copied. Core.
//
// Storage nodes, recoveries and writers each have one, and merge what claims and statuses bring
// (docs/design/damage.md, "Copied directories").
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

#include "common/protocol/storage_messages.h"

namespace sextant::protocol {

// The entry of the segment's own directory. That of an original has generation 0.
inline DirectoryCopy OwnCopyOf(const SegmentStatus& status) {
  const auto own = std::ranges::find(status.copies, status.lineage, &DirectoryCopy::lineage);
  return own == status.copies.end() ? DirectoryCopy{.lineage = status.lineage} : *own;
}

class KnownCopies {
 public:
  uint64_t GenerationOf(uint64_t lineage) const {
    const auto found = copies_.find(lineage);
    return found == copies_.end() ? 0 : found->second.generation;
  }
  bool IsNews(const DirectoryCopy& copy) const {
    return copy.generation > GenerationOf(copy.lineage);
  }
  void Add(const DirectoryCopy& copy) {
    if (IsNews(copy)) copies_[copy.lineage] = copy;
  }
  // Returns whether there was news. A copy that is not admitted does not displace its original
  // merely by answering.
  bool Learn(const SegmentStatus& status) {
    bool has_news = false;
    for (const DirectoryCopy& copy : status.copies) {
      if (status.is_copy && copy.lineage == status.lineage) continue;
      has_news |= IsNews(copy);
      Add(copy);
    }
    return has_news;
  }
  // False: the segment is a copy that is not admitted, or a later copy has displaced it.
  bool Counts(const SegmentStatus& status) const {
    return !status.is_copy && OwnCopyOf(status).generation >= GenerationOf(status.lineage);
  }
  std::vector<DirectoryCopy> OfMembers(const volume::Membership& membership) const {
    std::vector<DirectoryCopy> found;
    for (const auto& [lineage, copy] : copies_) {
      if (membership.SlotOf(copy.node)) found.push_back(copy);
    }
    return found;
  }
  const std::map<uint64_t, DirectoryCopy>& by_lineage() const { return copies_; }

 private:
  std::map<uint64_t, DirectoryCopy> copies_;
};

}  // namespace sextant::protocol

// RecentNodes: the interior pages that a connection has read lately. Pure.
//
// SQLite tells its file only the number of a page. These pages tell where it lies in its tree. They
// may be out of date, so an answer is only a hint.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/base/ids.h"
#include "sql/changes/page_view.h"

namespace sextant::sql {

// The first byte of a b-tree's page.
enum PageKind : char { kIndexInterior = 2, kTableInterior = 5, kIndexLeaf = 10, kTableLeaf = 13 };

inline bool IsInteriorPage(std::string_view page) {
  return page[0] == kIndexInterior || page[0] == kTableInterior;
}

struct TreePlace {
  changes::PageBytes parent;
  std::shared_ptr<const std::vector<PageNo>> siblings;  // These are all children of the parent.
  size_t index = 0;
};

class RecentNodes {
 public:
  // At least the `kept` most recent pages stay, and at most twice as many.
  explicit RecentNodes(size_t kept) : kept_(kept) {}

  void Add(PageNo page, changes::PageBytes bytes);
  std::optional<TreePlace> FindParent(PageNo child);
  // The place of the first child of a page that has just been added.
  TreePlace FirstChildOf(PageNo page) { return Parsed(nodes_.at(page.value())); }
  size_t size() const { return nodes_.size(); }
  void Clear() { nodes_.clear(); }

 private:
  struct Entry {
    TreePlace first;  // Its siblings are parsed when they are first needed.
    uint64_t used_at = 0;
  };

  static const TreePlace& Parsed(Entry& entry);
  std::optional<TreePlace> FindIn(uint64_t page, Entry& entry, PageNo child);

  size_t kept_;
  std::unordered_map<uint64_t, Entry> nodes_;
  uint64_t latest_ = 0, clock_ = 0;
};

}  // namespace sextant::sql

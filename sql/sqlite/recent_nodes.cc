// See recent_nodes.h.
#include "sql/sqlite/recent_nodes.h"

#include <algorithm>
#include <utility>

#include "sql/changes/btree.h"

namespace sextant::sql {

void RecentNodes::Add(PageNo page, changes::PageBytes bytes) {
  if (nodes_.size() == 2 * kept_) {
    std::vector<uint64_t> uses;
    uses.reserve(nodes_.size());
    for (const auto& [number, entry] : nodes_) uses.push_back(entry.used_at);
    const auto median = uses.begin() + static_cast<ptrdiff_t>(kept_);
    std::ranges::nth_element(uses, median);
    std::erase_if(nodes_, [&](const auto& node) { return node.second.used_at < *median; });
  }
  latest_ = page.value();
  Entry& entry = nodes_[latest_];
  if (entry.first.parent != bytes) entry.first = {.parent = std::move(bytes)};
  entry.used_at = ++clock_;
}

const TreePlace& RecentNodes::Parsed(Entry& entry) {
  TreePlace& place = entry.first;
  if (place.siblings != nullptr) return place;
  const auto node = changes::Node::Parse(0, place.parent, place.parent->size());
  std::vector<PageNo> children(node.ok() ? node->cell_count() + 1 : 0);
  for (size_t i = 0; i < children.size(); ++i) children[i] = PageNo(node->ChildAt(i) - 1);
  place.siblings = std::make_shared<const std::vector<PageNo>>(std::move(children));
  return place;
}

std::optional<TreePlace> RecentNodes::FindIn(uint64_t page, Entry& entry, PageNo child) {
  const std::vector<PageNo>& children = *Parsed(entry).siblings;
  const auto found = std::ranges::find(children, child);
  if (found == children.end()) return std::nullopt;
  latest_ = page;
  entry.used_at = ++clock_;
  TreePlace place = entry.first;
  place.index = found - children.begin();
  return place;
}

std::optional<TreePlace> RecentNodes::FindParent(PageNo child) {
  if (const auto latest = nodes_.find(latest_); latest != nodes_.end()) {
    if (auto place = FindIn(latest_, latest->second, child)) return place;
  }
  for (auto& [page, entry] : nodes_) {
    if (auto place = FindIn(page, entry, child)) return place;
  }
  return std::nullopt;
}

}  // namespace sextant::sql

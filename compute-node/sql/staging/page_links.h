// The links between SQLite's pages, and the pointer map in which auto_vacuum records them
// backwards: https://www.sqlite.org/fileformat2.html, sections 1.6 to 1.8.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/ids.h"

namespace sextant::sql {

using ReadBytesFunction = std::function<absl::StatusOr<std::string>(PageNo)>;

// The values are those of the pointer map.
enum class PageRole : char { kFree = 2, kFirstOverflow = 3, kLaterOverflow = 4, kNode = 5 };

struct TreeLink {
  bool is_to_overflow() const { return role != PageRole::kNode; }

  size_t offset;
  PageNo to;
  PageRole role;  // of `to`
};

absl::Status DamagedAt(PageNo page, std::string_view what);

// The links in a page of a b-tree, or in an overflow page.
absl::StatusOr<std::vector<TreeLink>> LinksOfPage(PageNo number, const std::string& page,
                                                  bool is_overflow, uint32_t usable);

// The roots of all b-trees, with page one.
absl::StatusOr<std::vector<PageNo>> ReadTreeRoots(const ReadBytesFunction& read);

// The page of the pointer map that describes `page`, or is `page`. Empty: there is none.
std::optional<PageNo> PointerMapOf(std::string_view page_one, PageNo page);
void SetMapEntry(PageNo map, PageNo page, PageRole role, std::optional<PageNo> parent,
                 std::string* map_bytes);
void SwitchOffAutoVacuum(char* page_one);

}  // namespace sextant::sql

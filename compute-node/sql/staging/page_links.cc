// See page_links.h.
#include "compute-node/sql/staging/page_links.h"

#include <memory>
#include <utility>
#include <variant>

#include "common/base/status.h"
#include "compute-node/sql/space/free_list.h"
#include "compute-node/sql/space/page_set.h"
#include "sql/changes/btree.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {
namespace {

// Both are zero without auto_vacuum.
constexpr size_t kLargestRootOffset = 52;
constexpr size_t kIncrementalVacuumOffset = 64;
constexpr size_t kPointerMapEntryBytes = 5;

changes::PageNumber SqliteNumberOf(PageNo page) {
  return static_cast<changes::PageNumber>(page.value() + 1);
}

// The fourth field of a row of sqlite_schema. It lies on an overflow page if the names are long.
absl::StatusOr<int64_t> ReadRootField(const changes::Cell& cell, uint32_t usable,
                                      const ReadBytesFunction& read) {
  changes::TableShape shape;
  shape.fields = {0, 1, 2, 3};
  shape.columns.resize(shape.fields.size());
  std::string record(cell.local);
  for (changes::PageNumber next = cell.overflow;;) {
    if (const auto row = changes::DecodeRow(shape, 0, record, shape.fields.size())) {
      const int64_t* const root = std::get_if<int64_t>(&row->back());
      return root != nullptr ? *root : 0;
    }
    if (next == 0 || record.size() >= cell.size) {
      return changes::DamagedPage(cell.page, "a row of the schema is malformed");
    }
    ASSIGN_OR_RETURN(const std::string page, read(PageNo(next - 1)));
    record.append(page, sizeof next, usable - sizeof next);
    next = ReadBigEndian32(page.data());
  }
}

}  // namespace

absl::Status DamagedAt(PageNo page, std::string_view what) {
  return changes::DamagedPage(SqliteNumberOf(page), what);
}

absl::StatusOr<std::vector<TreeLink>> LinksOfPage(PageNo number, const std::string& page,
                                                  bool is_overflow, uint32_t usable) {
  std::vector<TreeLink> links;
  const auto add = [&](size_t offset, PageRole role) {
    if (const auto to = ReadPageLink(page.data() + offset)) links.push_back({offset, *to, role});
  };
  if (is_overflow) {
    add(0, PageRole::kLaterOverflow);
    return links;
  }
  const auto bytes = std::make_shared<const std::string>(page);
  ASSIGN_OR_RETURN(const auto node, changes::Node::Parse(SqliteNumberOf(number), bytes, usable));
  for (uint32_t i = 0; i <= node.cell_count(); ++i) {
    if (!node.is_leaf()) {
      if (node.ChildAt(i) == 0) return DamagedAt(number, "a child is invalid");
      add(node.OffsetOfChild(i), PageRole::kNode);
    }
    if (i == node.cell_count() || !node.has_rows()) continue;
    const std::optional<changes::Cell> cell = node.CellAt(i);
    if (!cell) return DamagedAt(number, "a cell is malformed");
    const auto offset = static_cast<size_t>(cell->local.data() - bytes->data());
    if (cell->overflow != 0) add(offset + cell->local.size(), PageRole::kFirstOverflow);
  }
  return links;
}

absl::StatusOr<std::vector<PageNo>> ReadTreeRoots(const ReadBytesFunction& read) {
  ASSIGN_OR_RETURN(const std::string page_one, read(kPageOne));
  const uint32_t usable = UsableBytes(page_one);
  std::vector<PageNo> roots = {kPageOne};
  PageSet seen;
  for (std::vector<PageNo> stack = {kPageOne}; !stack.empty();) {
    const PageNo page = stack.back();
    stack.pop_back();
    if (!seen.Add(page)) return DamagedAt(page, "two links lead to it");
    ASSIGN_OR_RETURN(std::string image, read(page));
    const auto bytes = std::make_shared<const std::string>(std::move(image));
    ASSIGN_OR_RETURN(const auto node, changes::Node::Parse(SqliteNumberOf(page), bytes, usable));
    for (uint32_t i = 0; !node.is_leaf() && i <= node.cell_count(); ++i) {
      if (node.ChildAt(i) == 0) return DamagedAt(page, "a child is invalid");
      stack.emplace_back(node.ChildAt(i) - 1);
    }
    for (uint32_t i = 0; node.is_leaf() && i < node.cell_count(); ++i) {
      const std::optional<changes::Cell> cell = node.CellAt(i);
      if (!cell) return DamagedAt(page, "a cell is malformed");
      ASSIGN_OR_RETURN(const int64_t root, ReadRootField(*cell, usable, read));
      if (root > 0) roots.emplace_back(static_cast<uint64_t>(root) - 1);
    }
  }
  return roots;
}

std::optional<PageNo> PointerMapOf(std::string_view page_one, PageNo page) {
  if (page == kPageOne || ReadBigEndian32(page_one.data() + kLargestRootOffset) == 0) {
    return std::nullopt;
  }
  const uint64_t span = UsableBytes(page_one) / kPointerMapEntryBytes + 1;
  const PageNo map((page.value() - 1) / span * span + 1);
  return map == LockBytePage(page_one.size()) ? map.Next() : map;
}

void SetMapEntry(PageNo map, PageNo page, PageRole role, std::optional<PageNo> parent,
                 std::string* map_bytes) {
  char* const entry = map_bytes->data() + kPointerMapEntryBytes * (page - map - 1);
  entry[0] = static_cast<char>(role);
  WritePageLink(entry + 1, parent);
}

void SwitchOffAutoVacuum(char* page_one) {
  WriteBigEndian32(page_one + kLargestRootOffset, 0);
  WriteBigEndian32(page_one + kIncrementalVacuumOffset, 0);
}

}  // namespace sextant::sql

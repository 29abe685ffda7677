// Reads the b-trees and records of a SQLite database: https://www.sqlite.org/fileformat2.html.
// Every offset and page number is checked. For sql/changes, and for VACUUM.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "sql/changes/change.h"
#include "sql/changes/page_view.h"

namespace sextant::changes {

// As SQLite counts, from one. Zero is no page.
using PageNumber = uint32_t;

inline constexpr int kMaxDepth = 20;  // of a b-tree; SQLite's own limit

absl::Status DamagedPage(PageNumber page, std::string_view what);

// A row in its page. It is valid while its node is.
struct Cell {
  PageNumber page = 0;
  int64_t rowid = 0;  // 0 in a table WITHOUT ROWID
  uint64_t size = 0;  // of the whole record
  std::string_view local;
  PageNumber overflow = 0;  // the first page of the rest
};

// One page of a b-tree.
class Node {
 public:
  static absl::StatusOr<Node> Parse(PageNumber number, PageBytes bytes, uint32_t usable);

  bool is_leaf() const { return (kind_ & kLeaf) != 0; }
  bool has_rowids() const { return (kind_ & kHasRowids) != 0; }
  // The interior pages of a table with rowids hold only separators.
  bool has_rows() const { return is_leaf() || (kind_ & kHasRowids) == 0; }
  uint32_t cell_count() const { return count_; }
  // `index` goes up to cell_count(). Zero: damaged.
  PageNumber ChildAt(uint32_t index) const;
  // Where in the page that child's number lies.
  size_t OffsetOfChild(uint32_t index) const;
  // Empty: damaged.
  std::optional<Cell> CellAt(uint32_t index) const;
  // Of an interior page with rowids: no row below that child has a higher one.
  int64_t SeparatorAt(uint32_t index) const;
  // Of an interior page without rowids: the cell as a leaf would hold it. Empty: damaged.
  std::string_view EntryAt(uint32_t index) const;

 private:
  static constexpr uint8_t kHasRowids = 1, kLeaf = 8;
  std::string_view BytesOfCell(uint32_t index) const;

  PageBytes bytes_;
  std::string_view page_;  // without the reserved bytes at its end
  PageNumber number_ = 0;
  uint8_t kind_ = 0;
  uint32_t count_ = 0;
  uint32_t pointers_ = 0;  // the offset of the cells' offsets
};

// One state of a database. The view outlives it.
class Database {
 public:
  static absl::StatusOr<Database> Open(PageView& view);

  // Zero for a volume that was never written.
  PageNumber page_count() const { return page_count_; }
  // Page one without the file's header.
  std::string_view schema_root() const;
  bool has_pointer_map() const { return has_pointer_map_; }
  // The page that points to `page`, by the pointer map. Zero: none does.
  absl::StatusOr<PageNumber> MappedParent(PageNumber page) const;

  absl::StatusOr<Node> ReadNode(PageNumber page) const;
  void Prefetch(const std::vector<PageNo>& pages) const { view_->Prefetch(pages); }
  // Follows the cell's overflow pages. Tells `link` of each, and of the page that points to it.
  // Appends their bytes to `record` unless that is null.
  using Link = std::function<void(PageNumber page, PageNumber parent)>;
  absl::Status ReadOverflow(const Cell& cell, const Link& link, std::string* record) const;

 private:
  absl::StatusOr<PageBytes> Read(PageNumber page) const;

  PageView* view_ = nullptr;
  PageBytes page_one_;
  PageNumber page_count_ = 0;
  uint32_t usable_ = 0;
  bool has_pointer_map_ = false;
};

// The last field of an index's entry, if that is an integer and lies in the page.
std::optional<int64_t> RowidOfEntry(const Cell& entry);

// The row that the first `field_count` fields of a record make. Empty: it is cut short or damaged.
std::optional<sql::Row> DecodeRow(const TableShape& shape, int64_t rowid, std::string_view record,
                                  size_t field_count);

}  // namespace sextant::changes

// See key_search.h.
#include "sql/changes/key_search.h"

#include <numeric>
#include <utility>

#include "common/base/status.h"
#include "sql/sqlite/value_order.h"

namespace sextant::changes {
namespace {

int CompareKeys(const sql::Row& a, const sql::Row& b, const std::vector<SortColumn>& columns) {
  for (size_t i = 0; i < a.size(); ++i) {
    const int order = sql::CompareValues(a[i], b[i], columns[i].collation);
    if (order != 0) return (order < 0) != columns[i].is_descending ? -1 : 1;
  }
  return 0;
}

// `fields` describes the leading fields of the record.
absl::StatusOr<sql::Row> KeyAt(const Database& database, const Node& node, PageNumber page,
                               uint32_t index, const TableShape& fields) {
  const std::optional<Cell> cell = node.has_rows() ? node.CellAt(index) : std::nullopt;
  if (!cell) return DamagedPage(page, "a cell is malformed");
  std::optional<sql::Row> key = DecodeRow(fields, 0, cell->local, fields.fields.size());
  if (!key) {
    std::string whole(cell->local);
    RETURN_IF_ERROR(database.ReadOverflow(
        *cell, [](PageNumber, PageNumber) {}, &whole));
    key = DecodeRow(fields, 0, whole, fields.fields.size());
  }
  if (!key) return DamagedPage(page, "a key is malformed");
  return *std::move(key);
}

}  // namespace

absl::StatusOr<bool> HasKey(const Database& database, const Tree& table, const sql::Row& key) {
  const std::vector<SortColumn>& columns = table.shape->key_order;
  if (key.size() > columns.size()) return absl::InvalidArgumentError("the key is too long");
  if (table.key_root == 0) return DamagedPage(1, "the index of a primary key is missing");
  TableShape fields{.columns = std::vector<Column>(key.size()),
                    .fields = std::vector<size_t>(key.size())};
  std::iota(fields.fields.begin(), fields.fields.end(), 0);
  PageNumber page = table.key_root;
  for (int depth = 0; depth < kMaxDepth; ++depth) {
    ASSIGN_OR_RETURN(const Node node, database.ReadNode(page));
    uint32_t low = 0;
    for (uint32_t high = node.cell_count(); low < high;) {
      const uint32_t middle = std::midpoint(low, high - 1);
      ASSIGN_OR_RETURN(const sql::Row stored, KeyAt(database, node, page, middle, fields));
      const int order = CompareKeys(key, stored, columns);
      if (order == 0) {
        return key.size() < columns.size() ||
               CompareKeys(key, stored, std::vector<SortColumn>(key.size())) == 0;
      }
      if (order < 0) high = middle;
      if (order > 0) low = middle + 1;
    }
    if (node.is_leaf()) return false;
    page = node.ChildAt(low);
  }
  return DamagedPage(table.key_root, "its tree is too deep");
}

}  // namespace sextant::changes

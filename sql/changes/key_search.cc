// See key_search.h. The order is that of https://www.sqlite.org/datatype3.html, sections 4.1 and 7.
#include "sql/changes/key_search.h"

#include <sqlite3.h>

#include <algorithm>
#include <numeric>
#include <utility>

#include "common/base/status.h"

namespace sextant::changes {
namespace {

template <typename T>
int Sign(const T& a, const T& b) {
  return a < b ? -1 : b < a ? 1 : 0;
}

// It holds every integer exactly.
std::optional<long double> NumberOf(const sql::Value& value) {
  if (const auto* const integer = std::get_if<int64_t>(&value)) {
    return static_cast<long double>(*integer);
  }
  const auto* const real = std::get_if<double>(&value);
  return real != nullptr ? std::optional<long double>(*real) : std::nullopt;
}

int RankOf(const sql::Value& value) {
  if (std::holds_alternative<sql::Blob>(value)) return 3;
  if (std::holds_alternative<std::string>(value)) return 2;
  return NumberOf(value).has_value() ? 1 : 0;
}

int CompareTexts(std::string_view a, std::string_view b, SortColumn::Collation collation) {
  if (collation == SortColumn::Collation::kNoCase) {
    const int order =
        sqlite3_strnicmp(a.data(), b.data(), static_cast<int>(std::min(a.size(), b.size())));
    return order != 0 ? order : Sign(a.size(), b.size());
  }
  if (collation == SortColumn::Collation::kRightTrim) {
    a = a.substr(0, a.find_last_not_of(' ') + 1);
    b = b.substr(0, b.find_last_not_of(' ') + 1);
  }
  return Sign(a, b);
}

int CompareValues(const sql::Value& a, const sql::Value& b, SortColumn::Collation collation) {
  if (const int order = Sign(RankOf(a), RankOf(b)); order != 0) return order;
  if (const auto* const text = std::get_if<std::string>(&a)) {
    return CompareTexts(*text, std::get<std::string>(b), collation);
  }
  const auto* const blob = std::get_if<sql::Blob>(&a);
  return blob != nullptr ? Sign(blob->bytes, std::get<sql::Blob>(b).bytes)
                         : Sign(NumberOf(a), NumberOf(b));
}

int CompareKeys(const sql::Row& a, const sql::Row& b, const std::vector<SortColumn>& columns) {
  for (size_t i = 0; i < a.size(); ++i) {
    const int order = CompareValues(a[i], b[i], columns[i].collation);
    if (order != 0) return columns[i].is_descending ? -order : order;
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

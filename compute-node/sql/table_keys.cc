// See table_keys.h.
#include "compute-node/sql/table_keys.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <string_view>
#include <utility>

#include "compute-node/sql/table_references.h"
#include "compute-node/transactions/insert_rewrite.h"
#include "sql/collation/names.h"
#include "sql/collation/unicode_text.h"

namespace sextant::sql {
namespace {

// Empty if the hook cannot give all parts. It leaves out the virtual columns of a table with
// rowids. In other tables, it numbers the columns after them in two ways.
std::vector<TableKeys::Part> PartsOf(const TableDescription& table, const IndexDescription& index) {
  std::vector<TableKeys::Part> parts;
  for (const IndexDescription::Part& part : index.parts) {
    if (part.column < 0 || !table.columns[part.column].is_stored) return {};
    const auto field = std::count_if(table.columns.begin(), table.columns.begin() + part.column,
                                     std::mem_fn(&ColumnDescription::is_stored));
    if (!table.has_rowid && field != part.column) return {};
    parts.push_back({static_cast<int>(field), part.collation});
  }
  return parts;
}

}  // namespace

uint64_t HashOfValue(sqlite3_value* value, std::string_view collation) {
  const int type = sqlite3_value_type(value);
  if (type == SQLITE_INTEGER || type == SQLITE_FLOAT) {
    const double real = sqlite3_value_double(value);
    const bool is_whole =
        type == SQLITE_INTEGER || (real == std::trunc(real) && std::abs(real) < 0x1p63);
    return is_whole ? static_cast<uint64_t>(sqlite3_value_int64(value))
                    : std::bit_cast<uint64_t>(real);
  }
  const auto* const data = static_cast<const char*>(sqlite3_value_blob(value));
  std::string_view bytes(data, data != nullptr ? sqlite3_value_bytes(value) : 0);
  const Collation order = type == SQLITE_TEXT ? CollationOfSqlite(collation) : Collation::kBinary;
  if (IsUnicode(order)) return KeyIn(type, SortKey(bytes, order));
  if (order == Collation::kNoCase) return KeyIn(type, FoldName(bytes));
  if (order == Collation::kRightTrim) bytes = bytes.substr(0, bytes.find_last_not_of(' ') + 1);
  return KeyIn(type, bytes);
}

std::optional<LockKey> TableKeys::Index::KeyOf(
    absl::FunctionRef<sqlite3_value*(size_t)> value_of) const {
  LockKey of_values = key;
  for (size_t i = 0; i < parts.size(); ++i) {
    sqlite3_value* const value = value_of(i);
    if (value == nullptr || sqlite3_value_type(value) == SQLITE_NULL) return std::nullopt;
    of_values = KeyIn(of_values, HashOfValue(value, parts[i].collation));
  }
  return of_values;
}

TableKeys::TableKeys(std::string folded_name, TableDescription table)
    : name(std::move(folded_name)),
      description(std::move(table)),
      key(KeyIn(kDatabaseKey, name)),
      row{key} {
  if (description.kind != TableDescription::Kind::kTable) return;
  for (const char* rowid : {"_rowid_", "rowid", "oid"}) {
    if (description.has_rowid && row_columns.empty() && description.Find(rowid) < 0)
      row_columns = {rowid};
  }
  if (description.has_rowid) row.parts.emplace_back();
  for (const IndexDescription& index : description.indexes) {
    std::vector<Part> parts = index.is_unique ? PartsOf(description, index) : std::vector<Part>();
    if (parts.empty()) continue;
    if (description.has_rowid || !index.is_primary)
      unique.push_back({KeyIn(key, index.name), parts});
    if (!index.is_primary) continue;
    primary = std::move(parts);
    for (const IndexDescription::Part& part : index.parts)
      primary_columns.push_back(QuotedName(description.columns[part.column].name));
  }
  if (description.has_rowid) return;
  row.parts = primary;
  row_columns = primary_columns;
}

}  // namespace sextant::sql

// See table_keys.h.
#include "compute-node/sql/rows/table_keys.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "compute-node/sql/guards/table_references.h"
#include "compute-node/sql/rows/hook_numbering.h"
#include "compute-node/transactions/insert_rewrite.h"
#include "sql/collation/names.h"
#include "sql/collation/unicode_text.h"

namespace sextant::sql {
namespace {

// Empty if the hook cannot give all parts. An older one leaves out the virtual columns of a table
// with rowids. In other tables, it numbers the columns after them in two ways. SQLite 3.40 also
// gives the rowid for the field that has the number of the rowid's column.
std::vector<TableKeys::Part> PartsOf(const TableDescription& table, const IndexDescription& index) {
  std::vector<TableKeys::Part> parts;
  for (const IndexDescription::Part& part : index.parts) {
    if (part.column < 0 || !table.columns[part.column].is_stored) return {};
    const auto field =
        HookCountsVirtualColumns()
            ? part.column
            : std::count_if(table.columns.begin(), table.columns.begin() + part.column,
                            std::mem_fn(&ColumnDescription::is_stored));
    if (!table.has_rowid && field != part.column) return {};
    if ((field == table.rowid_column) != (part.column == table.rowid_column)) return {};
    parts.push_back({static_cast<int>(field), part.collation});
  }
  return parts;
}

void PlanImages(TableKeys* table) {
  const TableDescription& description = table->description;
  const bool has_generated =
      std::ranges::any_of(description.columns, &ColumnDescription::is_generated);
  std::string columns, marks;
  for (int i = 0; i < std::ssize(description.columns); ++i) {
    if (!description.columns[i].is_plain()) continue;
    const auto has = [i](const IndexDescription& index) { return index.is_unique && index.Has(i); };
    table->plain.push_back({QuotedName(description.columns[i].name),
                            has_generated || std::ranges::any_of(description.indexes, has)});
    columns += Text(columns.empty() ? "" : ",", table->plain.back().name);
    marks += marks.empty() ? "?" : ",?";
  }
  for (size_t i = 0; i < table->row_columns.size(); ++i) {
    const std::string& collation = table->row.parts[i].collation;
    table->where_row += Text(i == 0 ? " WHERE " : " AND ", table->row_columns[i], "=?",
                             collation.empty() ? "" : " COLLATE " + QuotedName(collation));
  }
  table->select_row = Text("SELECT ", columns, " FROM ", table->path, table->where_row);
  if (table->has_hidden_rowid() && !table->row_columns.empty()) {
    columns += "," + table->row_columns[0];
    marks += ",?";
  }
  table->insert_row =
      Text("INSERT OR ABORT INTO ", table->path, "(", columns, ") VALUES(", marks, ")");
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

TableKeys::TableKeys(std::string folded_name, TableDescription table, TableLinks table_links)
    : name(std::move(folded_name)),
      description(std::move(table)),
      links(std::move(table_links)),
      key(KeyIn(kDatabaseKey, name)),
      row{key},
      path("main." + QuotedName(name)) {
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
  if (!description.has_rowid) {
    row.parts = primary;
    row_columns = primary_columns;
  }
  for (const TableLinks::ForeignKey& foreign_key : links.foreign_keys) {
    IndexDescription columns;
    for (const std::string& from : foreign_key.from)
      columns.parts.push_back({description.Find(from)});
    references.push_back({key, PartsOf(description, columns)});
  }
  PlanImages(this);
}

}  // namespace sextant::sql

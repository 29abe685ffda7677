// See old_values.h.
#include "sql/sqlite/old_values.h"

#include <string_view>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "sql/schema/sql_reader.h"
#include "sql/sqlite/describe_table.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::sql {
namespace {

using schema::Quoted;

// SQLite has one constant for every value that does not exist. A stored NULL is another object.
bool IsMissing(const sqlite3_value* value) {
  constexpr int kFirstWithDefaults = 3'047'000;
  return value == sqlite3_column_value(nullptr, 0) &&
         sqlite3_libversion_number() < kFirstWithDefaults;
}

struct Layout {
  std::vector<std::string> fields;  // the names of the columns, as the hook numbers them
  std::string rowid_name;           // empty: the primary key finds a row
  std::vector<int> key;             // its fields
};

// The hook leaves the VIRTUAL columns of a table with rowids out.
Layout ReadLayout(sqlite3* db, const OldValues::HookedRow& row) {
  std::vector<std::string_view> rowid_names = {"rowid", "_rowid_", "oid"};
  std::vector<std::string> stored;
  Layout layout;
  std::vector<ColumnDescription> columns;
  if (DescribeColumns(db, row.database, row.table, &columns) != SQLITE_OK) return {};
  for (const ColumnDescription& column : columns) {
    if (column.place_in_key > 0) layout.key.push_back(static_cast<int>(layout.fields.size()));
    if (column.is_stored) stored.push_back(column.name);
    layout.fields.push_back(column.name);
    std::erase_if(rowid_names, [&](auto one) { return schema::IsSameName(one, column.name); });
  }
  if (rowid_names.empty()) return layout;
  const std::string rowid(rowid_names[0]);
  const int found = sqlite3_table_column_metadata(db, row.database, row.table, rowid.c_str(),
                                                  nullptr, nullptr, nullptr, nullptr, nullptr);
  return found == SQLITE_OK ? Layout{std::move(stored), rowid, {}} : layout;
}

// The hook runs before the row changes, so a query still finds it. The caller frees the value.
sqlite3_value* SelectField(sqlite3* db, const OldValues::HookedRow& row, int field) {
  const Layout layout = ReadLayout(db, row);
  if (std::cmp_greater_equal(field, layout.fields.size())) return nullptr;
  std::string where = layout.rowid_name.empty() ? "" : Text(layout.rowid_name, " = ", row.rowid);
  for (const int part : layout.key) {
    const std::string name = Quoted(layout.fields[part]);
    // The first term finds the row, and the second tells 'a' from 'A'.
    where += Text(where.empty() ? "" : " AND ", name, " = ?", part + 1, " AND ", name, " = ?",
                  part + 1, " COLLATE BINARY");
  }
  SqliteQuery query(
      db, Text("SELECT ", Quoted(layout.fields[field]), " FROM ", Quoted(row.database), ".",
               Quoted(row.table), " NOT INDEXED WHERE ", where));
  if (query.code() != SQLITE_OK) return nullptr;
  for (const int part : layout.key) {
    sqlite3_value* value = nullptr;
    if (sqlite3_preupdate_old(db, part, &value) != SQLITE_OK) return nullptr;
    sqlite3_bind_value(query.statement(), part + 1, value);
  }
  return query.Next() ? sqlite3_value_dup(sqlite3_column_value(query.statement(), 0)) : nullptr;
}

}  // namespace

// All rows that lack a field have the same value there, so only the first is queried.
sqlite3_value* OldValues::Read(sqlite3* db, const HookedRow& row, int field) {
  sqlite3_value* value = nullptr;
  if (sqlite3_preupdate_old(db, field, &value) != SQLITE_OK) return nullptr;
  if (!IsMissing(value)) return value;
  auto& known = defaults_[{row.database, row.table, field}];
  if (known == nullptr) known.reset(SelectField(db, row, field));
  return known.get();
}

}  // namespace sextant::sql

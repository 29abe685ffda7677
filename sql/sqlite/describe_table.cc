// See describe_table.h.
#include "sql/sqlite/describe_table.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "common/base/text.h"
#include "sql/sqlite/sqlite_query.h"
#include "sql/text/quote.h"

namespace sextant::sql {
namespace {

using TableKind = TableDescription::Kind;

SqliteQuery AskPragma(sqlite3* db, const char* pragma, const std::string& name,
                      const std::string& schema = "main") {
  return {db, Text("PRAGMA ", InQuotes(schema, '\''), ".", pragma, "(", InQuotes(name, '\''), ")")};
}

int DescribeIndexes(sqlite3* db, TableDescription* table) {
  SqliteQuery list =
      AskPragma(db, "index_list", table->name);  // seq, name, unique, origin, partial
  while (list.Next()) {
    IndexDescription index{.name = list.TextAt(1),
                           .is_unique = list.IntegerAt(2) != 0,
                           .is_primary = list.TextAt(3) == "pk",
                           .is_partial = list.IntegerAt(4) != 0};
    SqliteQuery parts =
        AskPragma(db, "index_xinfo", index.name);  // seqno, cid, name, desc, coll, key
    while (parts.Next() && parts.IntegerAt(5) != 0) {
      index.parts.push_back({.column = static_cast<int>(parts.IntegerAt(1)),
                             .collation = absl::AsciiStrToLower(parts.TextAt(4)),
                             .is_descending = parts.IntegerAt(3) != 0});
    }
    if (parts.code() != SQLITE_OK) return parts.code();
    table->indexes.push_back(std::move(index));
  }
  return list.code();
}

// `listed` is on a row of table_list: schema, name, type, ncol, wr, strict.
int DescribeListed(sqlite3* db, const SqliteQuery& listed, TableDescription* table) {
  const std::string type = listed.TextAt(2);
  table->kind = type == "view"      ? TableKind::kView
                : type == "virtual" ? TableKind::kVirtual
                : type == "shadow"  ? TableKind::kShadow
                                    : TableKind::kTable;
  table->name = listed.TextAt(1);
  int code = DescribeColumns(db, "main", table->name, &table->columns);
  if (table->kind == TableKind::kView) return code == SQLITE_ERROR ? SQLITE_OK : code;
  if (code == SQLITE_OK) code = DescribeIndexes(db, table);
  table->has_rowid = listed.IntegerAt(4) == 0;
  // A primary key without an index is the rowid.
  const bool is_key_rowid = table->kind != TableKind::kVirtual && table->primary_index() == nullptr;
  for (int i = 0; i < std::ssize(table->columns); ++i) {
    ColumnDescription& column = table->columns[i];
    if (listed.IntegerAt(5) != 0) column.affinity = AffinityOf(column.type, /*is_strict=*/true);
    if (is_key_rowid && column.place_in_key != 0) table->rowid_column = i;
  }
  return code;
}

}  // namespace

// https://www.sqlite.org/datatype3.html, section 3.1.
Affinity AffinityOf(std::string_view declared, bool is_strict) {
  const std::string type = absl::AsciiStrToUpper(std::string(declared));
  const auto has = [&type](const char* part) { return absl::StrContains(type, part); };
  if (has("INT")) return Affinity::kInteger;
  if (has("CHAR") || has("CLOB") || has("TEXT")) return Affinity::kText;
  if (has("BLOB") || type.empty() || (is_strict && type == "ANY")) return Affinity::kBlob;
  return has("REAL") || has("FLOA") || has("DOUB") ? Affinity::kReal : Affinity::kNumeric;
}

const char* TypeWith(Affinity affinity) {
  constexpr const char* kTypes[] = {"BLOB", "TEXT", "NUMERIC", "INTEGER", "REAL"};
  return kTypes[static_cast<int>(affinity)];
}

bool IndexDescription::Has(int column) const {
  return std::ranges::find(parts, column, &Part::column) != parts.end();
}

int TableDescription::Find(std::string_view column) const {
  const auto found = std::ranges::find_if(columns, [column](const ColumnDescription& one) {
    return absl::EqualsIgnoreCase(one.name, {column.data(), column.size()});
  });
  return found != columns.end() ? static_cast<int>(found - columns.begin()) : -1;
}

const IndexDescription* TableDescription::primary_index() const {
  const auto found = std::ranges::find_if(indexes, &IndexDescription::is_primary);
  return found != indexes.end() ? &*found : nullptr;
}

int DescribeTable(sqlite3* db, std::string_view table, TableDescription* out) {
  *out = {};
  SqliteQuery listed = AskPragma(db, "table_list", std::string(table));
  return listed.Next() ? DescribeListed(db, listed, out) : listed.code();
}

int DescribeTables(sqlite3* db, std::vector<TableDescription>* out) {
  SqliteQuery listed(db, "PRAGMA main.table_list");
  int code = SQLITE_OK;
  while (code == SQLITE_OK && listed.Next())
    code = DescribeListed(db, listed, &out->emplace_back());
  return code != SQLITE_OK ? code : listed.code();
}

int DescribeColumns(sqlite3* db, const std::string& schema, const std::string& table,
                    std::vector<ColumnDescription>* out) {
  enum Hiding { kHidden = 1, kVirtual = 2, kStored = 3 };
  // cid, name, type, notnull, dflt_value, pk, hidden
  SqliteQuery info = AskPragma(db, "table_xinfo", table, schema);
  while (info.Next()) {
    const std::string name = info.TextAt(1), type = info.TextAt(2);
    const int64_t hiding = info.IntegerAt(6);
    const char* collation = nullptr;  // that of a view's column is not told
    int is_autoincrement = 0;
    sqlite3_table_column_metadata(db, schema.c_str(), table.c_str(), name.c_str(), nullptr,
                                  &collation, nullptr, nullptr, &is_autoincrement);
    out->push_back({.name = name,
                    .type = type,
                    .affinity = AffinityOf(type, /*is_strict=*/false),
                    .collation = absl::AsciiStrToLower(collation != nullptr ? collation : "binary"),
                    .default_sql = info.TextAt(4),
                    .place_in_key = static_cast<int>(info.IntegerAt(5)),
                    .is_not_null = info.IntegerAt(3) != 0,
                    .is_autoincrement = is_autoincrement != 0,
                    .is_hidden = hiding == kHidden,
                    .is_generated = hiding == kVirtual || hiding == kStored,
                    .is_stored = hiding != kVirtual});
  }
  return info.code();
}

}  // namespace sextant::sql

// See table_shape.h.
#include "binlog-mode/engine/table_shape.h"

#include <algorithm>

#include "binlog-mode/engine/sqlite_statement.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/text/quote.h"

namespace sextant::binlog {
namespace {

// PRAGMA table_xinfo's "hidden".
enum Hidden { kPlain = 0, kVirtual = 2, kStored = 3 };

struct Described {
  std::string name;
  std::string type;
  int key_place = 0;  // in the primary key, from 1; 0: not in it
  int hidden = kPlain;
};

bool IsEqual(std::string_view a, std::string_view b) {
  return a.size() == b.size() &&
         sqlite3_strnicmp(a.data(), b.data(), static_cast<int>(a.size())) == 0;
}

absl::StatusOr<std::vector<Described>> Describe(sqlite3* db, std::string_view table) {
  ASSIGN_OR_RETURN(const StatementPtr stmt,
                   Prepare(db, Text("PRAGMA main.table_xinfo(", Quoted(table), ")")));
  std::vector<Described> columns;
  int rc = 0;
  while ((rc = sqlite3_step(stmt.get())) == SQLITE_ROW) {
    columns.push_back({.name = std::string(ColumnText(stmt.get(), 1)),
                       .type = std::string(ColumnText(stmt.get(), 2)),
                       .key_place = sqlite3_column_int(stmt.get(), 5),
                       .hidden = sqlite3_column_int(stmt.get(), 6)});
  }
  if (rc != SQLITE_DONE) return SqliteError(db, Text("describing table ", table));
  if (columns.empty()) return absl::NotFoundError(Text("no table ", table));
  return columns;
}

absl::Status Refuse(std::string_view table, std::string_view why) {
  return absl::FailedPreconditionError(
      Text("table ", table, " cannot be replicated by rows: ", why));
}

// The column that is the rowid, by asking: a lone INTEGER PRIMARY KEY is, but for INTEGER PRIMARY
// KEY DESC. -1: none.
absl::StatusOr<int> FindRowidColumn(sqlite3* db, std::string_view table,
                                    const std::vector<Described>& columns) {
  int only_key = -1;
  for (size_t i = 0; i < columns.size(); ++i) {
    if (columns[i].key_place == 0) continue;
    if (only_key >= 0) return -1;
    only_key = static_cast<int>(i);
  }
  if (only_key < 0 || !IsEqual(columns[only_key].type, "integer")) return -1;
  // A primary key of its own has an index; the rowid has none.
  ASSIGN_OR_RETURN(
      const int64_t has_index,
      QueryInteger(db, Text("SELECT count(*) FROM pragma_index_list(", sql::InQuotes(table, '\''),
                            ", 'main') WHERE origin = 'pk'")));
  return has_index > 0 ? -1 : only_key;
}

absl::StatusOr<std::string> FindRowidName(const std::vector<Described>& columns,
                                          std::string_view table) {
  for (const char* name : {"rowid", "_rowid_", "oid"}) {
    const bool is_hidden = std::any_of(columns.begin(), columns.end(),
                                       [&](const Described& c) { return IsEqual(c.name, name); });
    if (!is_hidden) return std::string(name);
  }
  return Refuse(table,
                "columns named rowid, _rowid_ and oid hide its row ids; rename one, or declare an "
                "INTEGER PRIMARY KEY");
}

std::string Where(const TableShape& shape) {
  if (shape.has_rowid) return Text(" WHERE ", Quoted(shape.rowid_name), " = ?");
  std::string text;
  for (const ImageColumn& column : shape.columns) {
    if (!column.is_key) continue;
    text += Text(text.empty() ? " WHERE " : " AND ", Quoted(column.name), " COLLATE ",
                 column.collation, " = ?");
  }
  return text;
}

// "rowid, a, b" with `suffix` after each.
std::string List(const TableShape& shape, bool with_rowid, std::string_view suffix) {
  std::string text;
  const auto add = [&](std::string_view name) {
    text += Text(text.empty() ? "" : ", ", Quoted(name), suffix);
  };
  if (with_rowid && shape.has_rowid) add(shape.rowid_name);
  for (const ImageColumn& column : shape.columns) add(column.name);
  return text;
}

// Whether its values may be kept as real numbers, by SQLite's rules for declared types; or not.
bool MayBeReal(const std::string& type) {
  return sqlite3_strlike("%real%", type.c_str(), 0) == 0 ||
         sqlite3_strlike("%floa%", type.c_str(), 0) == 0 ||
         sqlite3_strlike("%doub%", type.c_str(), 0) == 0;
}

// What only a primary key with a tree of its own has.
absl::Status DescribeKey(sqlite3* db, const std::vector<Described>& columns, TableShape* shape) {
  ASSIGN_OR_RETURN(const StatementPtr stmt,
                   Prepare(db, Text("SELECT x.cid, x.coll FROM pragma_index_list(",
                                    sql::InQuotes(shape->name, '\''), ", 'main') AS i, ",
                                    "pragma_index_xinfo(i.name, 'main') AS x ",
                                    "WHERE i.origin = 'pk' AND x.key = 1")));
  int rc = 0;
  while ((rc = sqlite3_step(stmt.get())) == SQLITE_ROW) {
    const int number = sqlite3_column_int(stmt.get(), 0);
    for (ImageColumn& column : shape->columns) {
      if (column.number != number) continue;
      const int place = columns[number].key_place - 1;
      column.is_key = true;
      column.collation = Quoted(ColumnText(stmt.get(), 1));
      column.may_be_rounded = place != number && MayBeReal(columns[place].type);
    }
  }
  return rc == SQLITE_DONE ? absl::OkStatus() : SqliteError(db, "describing a primary key");
}

}  // namespace

std::string TableShape::InsertSql() const {
  const size_t count = columns.size() + (has_rowid ? 1 : 0);
  std::string marks = "?";
  for (size_t i = 1; i < count; ++i) marks += ", ?";
  return Text("INSERT OR ABORT INTO main.", Quoted(name), "(", List(*this, true, ""), ") VALUES(",
              marks, ")");
}
std::string TableShape::UpdateSql() const {
  return Text("UPDATE OR ABORT main.", Quoted(name), " SET ", List(*this, true, " = ?"),
              Where(*this));
}
std::string TableShape::DeleteSql() const {
  return Text("DELETE FROM main.", Quoted(name), Where(*this));
}
std::string TableShape::SelectSql() const {
  const std::string list = List(*this, false, "");
  return Text("SELECT ", list.empty() ? "1" : list, " FROM main.", Quoted(name), Where(*this));
}
std::string TableShape::KeysSql() const {
  std::string list = has_rowid ? Quoted(rowid_name) : std::string();
  for (const ImageColumn& column : columns) {
    if (column.is_key) list += Text(list.empty() ? "" : ", ", Quoted(column.name));
  }
  return Text("SELECT ", list, " FROM main.", Quoted(name));
}

absl::StatusOr<TableShape> ReadTableShape(sqlite3* db, std::string_view table) {
  ASSIGN_OR_RETURN(const std::vector<Described> columns, Describe(db, table));
  TableShape shape{.name = std::string(table)};
  const std::string name = sql::InQuotes(table, '\'');
  ASSIGN_OR_RETURN(
      const int64_t is_without_rowid,
      QueryInteger(db, Text("SELECT wr FROM pragma_table_list(", name, ") WHERE schema = 'main'")));
  shape.has_rowid = is_without_rowid == 0;
  ASSIGN_OR_RETURN(shape.root_page,
                   QueryInteger(db, Text("SELECT rootpage FROM main.sqlite_schema WHERE type = ",
                                         "'table' AND name = ", name, " COLLATE NOCASE")));
  ASSIGN_OR_RETURN(shape.has_unique,
                   QueryInteger(db, Text("SELECT count(*) FROM pragma_index_list(", name,
                                         ", 'main') WHERE \"unique\" AND NOT (origin = 'pk' AND ",
                                         is_without_rowid, ")")));
  int rowid_column = -1;
  if (shape.has_rowid) {
    ASSIGN_OR_RETURN(rowid_column, FindRowidColumn(db, table, columns));
    if (rowid_column >= 0) {
      shape.rowid_name = columns[rowid_column].name;
      int is_autoincrement = 0;
      sqlite3_table_column_metadata(db, "main", shape.name.c_str(), shape.rowid_name.c_str(),
                                    nullptr, nullptr, nullptr, nullptr, &is_autoincrement);
      shape.has_sequence = is_autoincrement != 0;
    } else {
      ASSIGN_OR_RETURN(shape.rowid_name, FindRowidName(columns, table));
    }
  }
  for (size_t i = 0; i < columns.size(); ++i) {
    const bool is_generated = columns[i].hidden == kVirtual || columns[i].hidden == kStored;
    if (columns[i].hidden == kVirtual && !shape.has_rowid) {
      return Refuse(table, Text("the VIRTUAL generated column ", columns[i].name,
                                " is in a WITHOUT ROWID table; declare it as STORED"));
    }
    if (is_generated || static_cast<int>(i) == rowid_column) continue;
    shape.columns.push_back({.name = columns[i].name, .number = static_cast<int>(i)});
  }
  if (!shape.has_rowid) RETURN_IF_ERROR(DescribeKey(db, columns, &shape));
  return shape;
}

}  // namespace sextant::binlog

// Table: the definition of a table, read from and written as SQL. Core.
//
// One reader takes SQLite's syntax, MySQL's clauses and the notes of sql_reader.h. Expressions stay
// text in SQLite's dialect.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "sql/schema/column_type.h"
#include "sql/schema/sql_reader.h"

namespace sextant::schema {

struct Expression {
  std::string sql;    // empty: there is none
  std::string mysql;  // as its author wrote it, if that was translated
};

// In a stored definition, the literal behind it is no default, but only a Column::fill.
inline constexpr std::string_view kNoDefaultMark = " DEFAULT /*mysql NONE*/ ";

struct Column {
  std::string name;
  ColumnType type;
  std::string declared;         // to SQLite
  std::string collation;        // SQLite's
  std::string mysql_collation;  // empty: that of the table, or none
  bool is_not_null = false;
  std::string not_null_conflict;  // ON CONFLICT ...
  bool is_counter = false;        // AUTO_INCREMENT
  Expression default_value;       // a literal, a keyword, or an expression in parentheses
  std::string fill;  // This literal replaces the default in rows that store no value (fills.h).
  std::string on_update_sql;  // of ON UPDATE CURRENT_TIMESTAMP
  Expression generated;
  bool is_stored = false;  // of a generated column
  // Its definition checks the values that no statement gives it, such as generated ones.
  bool is_checked = false;
  std::string comment;

  bool is_new = false;    // the statement under way defines it
  bool is_added = false;  // so it takes no values from a dropped column of its name
  bool has_new_default = false;
  std::string_view source;  // its definition, within the text that was read

  // What a row reads as if it stores no value. The result is empty for NULL.
  std::string_view MissingValue() const;
  // Whether SQLite would take the fill for a default that the column does not have.
  bool is_required() const { return !fill.empty() && default_value.sql.empty(); }
};

struct KeyPart {
  std::string column;  // empty for an expression
  Expression expression;
  int64_t prefix = 0;  // the number of leading characters; 0: all
  std::string collation;
  bool is_descending = false;
};

struct Index {
  std::string name;  // unique within the table; PRIMARY for the primary key
  std::vector<KeyPart> parts;
  bool is_unique = false;
  bool is_implicit = false;  // made for a foreign key, until another index serves it
  std::string comment;
  std::string tail;          // ON CONFLICT ... within a table, WHERE ... of an index of its own
  bool is_in_table = false;  // a constraint of CREATE TABLE
  // Of an index of its own that exists. SQLite's names are unique within the database.
  std::string stored_name;
  std::string former_stored_name;  // The statement under way renames that index.

  bool is_primary() const { return name == "PRIMARY"; }
  bool BeginsWith(const std::vector<std::string>& columns) const;
};

struct ForeignKey {
  std::string name, parent;
  std::vector<std::string> columns, parent_columns;  // the latter empty: the primary key
  std::string on_delete, on_update;                  // empty: NO ACTION
  std::string deferrable;
  bool is_new = false;
};

struct Check {
  std::string name;
  Expression condition;
};

struct Table {
  std::string name;
  std::vector<Column> columns;
  std::vector<Index> indexes;
  std::vector<ForeignKey> foreign_keys;
  std::vector<Check> checks;
  bool has_rowid = true;
  bool is_strict = false;  // SQLite's STRICT
  std::string collation, comment;
  std::optional<int64_t> next_id;  // AUTO_INCREMENT = n; not part of the stored definition
  std::string shard_key = {};      // a column, or empty; not part of it either

  const Column* Find(std::string_view column) const;
  const Index* PrimaryKey() const;
  bool IsKey(std::string_view column) const;
  // The column that is the rowid, and so counts up by itself; null if there is none.
  const Column* RowidColumn() const;
  // Refuses a definition so large that checking it would take long.
  absl::Status CheckSize() const;
  // Gives MySQL's names to the keys and checks that have none.
  void NameConstraints();
};

// The clauses ALGORITHM and LOCK, in lower case.
struct AskedWay {
  std::string algorithm = "default", lock = "default";
};

// The item with this name, or the end.
template <typename Items>
auto FindNamed(Items& items, std::string_view name) {
  return std::ranges::find_if(items, [&](const auto& item) { return IsSameName(item.name, name); });
}

// The time of the statement, with so many digits of a second.
std::string NowSql(int64_t digits);
// The digits, if this is such an expression.
std::optional<int64_t> DigitsOfNow(std::string_view sql);

// The text of sqlite_schema. An error for a virtual table.
absl::StatusOr<Table> ReadTable(std::string_view sql);
absl::StatusOr<Index> ReadIndex(std::string_view sql);

// The parts of CREATE TABLE and ALTER TABLE. A column's keys and checks are added to the table.
Column ReadColumn(SqlReader& in, Table* table, bool is_stored = false);
bool ReadConstraint(SqlReader& in, Table* table, bool is_stored = false);   // false: none is here
bool ReadTableOption(SqlReader& in, Table* table);                          // false: none is here
void ReadDefinitions(SqlReader& in, Table* table, bool is_stored = false);  // (...) and options
void ReadKey(SqlReader& in, Index* index, AskedWay* way = nullptr);         // (parts) and options
bool ReadAskedWay(SqlReader& in, AskedWay* way);  // false: no such clause is here
Expression ReadDefault(SqlReader& in);

// For SQLite: one column; what follows the name in CREATE TABLE; and what follows it in CREATE
// INDEX.
std::string ColumnSql(const Column& column, const Table& table);
std::string DefinitionsSql(const Table& table);
std::string IndexSql(const Index& index, std::string_view table);
// The note with which IndexSql begins, if the index needs one.
std::string IndexNote(const Index& index);
// One part of a key, as SQLite has it.
std::string PartSql(const KeyPart& part, bool is_unique);
// (`a`, `b`)
std::string NamesSql(const std::vector<std::string>& names);

}  // namespace sextant::schema

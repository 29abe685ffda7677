// What SQLite's schema says of a table. All functions return a SQLite code.
//
// They run only PRAGMAs that read, so a preupdate hook may call them. Like any query, they give an
// open transaction its snapshot, and the connection's authorizer is asked about them.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sql/sqlite/affinity.h"

namespace sextant::sql {

// Of a column with this declared type. `is_strict`: its table is STRICT.
Affinity AffinityOf(std::string_view declared, bool is_strict);
// A declared type that has this affinity.
const char* TypeWith(Affinity affinity);

struct ColumnDescription {
  std::string name;
  std::string type;  // as declared; may be empty
  Affinity affinity = Affinity::kBlob;
  std::string collation;    // in lower case
  std::string default_sql;  // without its parentheses; empty: there is none
  int place_in_key = 0;     // in the primary key, from 1; 0: it is no part of that
  bool is_not_null = false;
  bool is_autoincrement = false;
  bool is_hidden = false;  // of a virtual table
  bool is_generated = false;
  bool is_stored = true;  // all are but the VIRTUAL generated ones

  // Whether an INSERT that names no columns gives it a value.
  bool is_plain() const { return !is_hidden && !is_generated; }
  bool is_numeric() const { return affinity != Affinity::kText && affinity != Affinity::kBlob; }
};

struct IndexDescription {
  struct Part {
    int column = 0;         // negative: an expression
    std::string collation;  // in lower case
    bool is_descending = false;
  };
  std::string name;
  std::vector<Part> parts;  // of its key
  bool is_unique = false;
  bool is_primary = false;
  bool is_partial = false;

  bool Has(int column) const;
};

struct TableDescription {
  // A shadow table is an ordinary one that holds the data of a virtual table.
  enum class Kind : uint8_t { kNone, kTable, kView, kVirtual, kShadow };
  Kind kind = Kind::kNone;
  std::string name;  // as it was created
  bool has_rowid = false;
  int rowid_column = -1;                   // the INTEGER PRIMARY KEY; -1: there is none
  std::vector<ColumnDescription> columns;  // a view whose table is gone has none
  std::vector<IndexDescription> indexes;   // a table WITHOUT ROWID is its own primary index

  // The column of this name; -1: there is none.
  int Find(std::string_view column) const;
  // Null: there is no primary key, or it is the rowid.
  const IndexDescription* primary_index() const;
};

// A table or view of the schema "main". If there is none, the kind is kNone. SQLite first compiles
// each view, and connects each virtual table, whose columns it does not know yet.
int DescribeTable(sqlite3* db, std::string_view table, TableDescription* out);
// All of them.
int DescribeTables(sqlite3* db, std::vector<TableDescription>* out);

// Only the columns, for which SQLite looks at no other table. It does not tell here whether the
// table is STRICT, so the affinity of the type ANY is NUMERIC.
int DescribeColumns(sqlite3* db, const std::string& schema, const std::string& table,
                    std::vector<ColumnDescription>* out);

}  // namespace sextant::sql

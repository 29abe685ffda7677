// What a commit did to tables and rows, and the sink that is told so. docs/guides/changes.md states
// the rules.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "sql/collation/collation.h"
#include "sql/request/value.h"
#include "sql/sqlite/affinity.h"

namespace sextant::changes {

using Affinity = sql::Affinity;

struct Column {
  std::string name;
  std::string type;  // as declared; may be empty
  Affinity affinity = Affinity::kBlob;
  bool is_not_null = false;
  // What a row that is older than the column holds: its constant default, or NULL.
  sql::Value fill;
};

// A column of the b-tree that is sorted by a table's primary key.
struct SortColumn {
  using Collation = sql::Collation;
  size_t column = 0;
  Collation collation = Collation::kBinary;
  bool is_descending = false;
};

// A table as its rows are told. VIRTUAL columns are left out.
struct TableShape {
  std::string name;
  std::string sql;  // its CREATE TABLE statement, as in sqlite_schema
  std::vector<Column> columns;
  std::vector<size_t> key;  // indexes into `columns`, in the order of the primary key; never empty
  // The table declares no primary key, so columns[0] is its rowid and its key. It is named
  // `_rowid_`, with more underscores if the table has a column of that name.
  bool has_added_key = false;

  // How rows are stored: the column of each field of a record, and the one that is the rowid.
  std::vector<size_t> fields;
  std::optional<size_t> rowid_column;
  bool is_without_rowid = false;
  // Both are empty if the key is the rowid. A table WITHOUT ROWID is its own index.
  std::string key_index = {};
  std::vector<SortColumn> key_order = {};
};
using Shape = std::shared_ptr<const TableShape>;

// A commit tells its drops first, then its renames, then the rest. No table is renamed to a name
// that is in use. A change of the key is a drop and a create.
struct SchemaChange {
  enum class Kind : uint8_t {
    kCreate,  // the table is empty; its rows follow as inserts
    kDrop,    // its rows go with it, and are not told
    kRename,  // only the name changes; a kAlter may follow
    kAlter,   // the CREATE text changes; the key stays, and so do the columns that `origins` names
  };
  Kind kind = Kind::kCreate;
  Shape before;  // null for kCreate
  Shape after;   // null for kDrop
  // kAlter: for each column of `after`, its index in `before`. A column without one is new, and
  // holds its `fill` in every row. The others keep their values, also if their types change. Rows
  // that have other values follow as updates.
  std::vector<std::optional<size_t>> origins = {};
};

// The primary keys of the tables, after a commit.
class KeyIndex {
 public:
  virtual ~KeyIndex() = default;
  // Whether a row's key begins with these values, which are in the table's key_order. The texts of
  // a whole key must be the same bytes, and those of a part equal by their collations.
  virtual absl::StatusOr<bool> Has(const TableShape& table, const sql::Row& key) = 0;
};

// Both rows have the columns of `table`, which is the shape after the commit's schema changes.
// Their keys are equal. Text is as stored, and need not be UTF-8.
struct RowChange {
  Shape table;
  std::optional<sql::Row> before;  // empty: an insert
  std::optional<sql::Row> after;   // empty: a delete
  KeyIndex* keys = nullptr;        // valid until the sink returns
};

// Is told the schema changes of a commit, and then its rows, table by table in the order of their
// names. A table's deletes and updates come before its inserts. An error ends the commit there.
class ChangeSink {
 public:
  virtual ~ChangeSink() = default;
  virtual absl::Status OnSchema(SchemaChange change) = 0;
  virtual absl::Status OnRow(RowChange change) = 0;
};

}  // namespace sextant::changes

// Schema: what a translation knows of the tables. Only a compute node has one.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "sql/collation/collation.h"

namespace sextant::mysql {

struct ColumnInfo {
  std::string name;
  std::string type;           // as MySQL declares it, such as decimal(10,2)
  std::string default_sql;    // empty: it has none
  std::string on_update_sql;  // of ON UPDATE CURRENT_TIMESTAMP
  sql::Collation collation = sql::Collation::kBinary;
  bool is_indexed = false;   // part of any index
  bool leads_index = false;  // the first part of one
  bool is_rowid = false;
  bool is_generated = false;
  bool is_not_null = false;
  bool is_unique = false;     // part of a unique key
  bool is_reference = false;  // part of a foreign key
  // Its table has no partial index, which SQLite would choose by the literals of a statement.
  bool takes_parameters = false;
  bool is_computed = false;               // an expression of a view
  bool is_required = false;               // as in schema::Column
  bool is_in_indexed_expression = false;  // or in the condition of a partial index
};

struct UniqueKey {
  std::string name;
  std::vector<std::string> columns;
  std::string sqlite_name;  // as SQLite's errors have it
  bool is_plain = false;  // It has all rows, and compares whole columns as they compare themselves.
};

struct TableInfo {
  std::string name;
  std::vector<ColumnInfo> columns;
  std::vector<UniqueKey> unique_keys;
  bool has_rowid = true;
  bool is_view = false;
  // The columns by which a join finds a row again, as SQL. None: by its rowid.
  std::vector<std::string> identity = {};
  // What follows ON CONFLICT for each key that an upsert must try before the others, in that order.
  std::vector<std::string> upsert_targets = {};
};

class Schema {
 public:
  virtual ~Schema() = default;
  // A table or view, or null. It is valid until the translation ends.
  virtual const TableInfo* Find(std::string_view name) = 0;
  virtual bool has_mysql_semantics() const = 0;
  virtual bool has_shards() const { return false; }
  // MySQL's error if the query, which is in SQLite's dialect, names a missing table or column.
  virtual absl::Status CheckNames(const std::string& /*query*/) { return absl::OkStatus(); }
};

}  // namespace sextant::mysql

// TableKeys: the keys under which the rows and the unique values of a table are locked.
//
// A missing key costs a conflict at the commit, and never correctness. Unique indexes on
// expressions and on virtual columns have none.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "compute-node/sql/rows/table_links.h"
#include "compute-node/transactions/ids.h"
#include "sql/sqlite/describe_table.h"

namespace sextant::sql {

struct TableKeys {
  struct Part {
    int field = 0;  // as the preupdate hook numbers the columns
    std::string collation;
  };
  struct Index {
    LockKey key = 0;
    std::vector<Part> parts;

    // `value_of` is given the position of each part. nullopt: a value is NULL.
    std::optional<LockKey> KeyOf(absl::FunctionRef<sqlite3_value*(size_t)> value_of) const;
  };

  struct PlainColumn {
    std::string name;     // quoted
    bool is_key = false;  // a unique index or the rowid may depend on it
  };

  // `folded_name` is in lower case.
  TableKeys(std::string folded_name, TableDescription table, TableLinks table_links);

  bool has_hidden_rowid() const { return description.has_rowid && description.rowid_column < 0; }

  std::string name;
  TableDescription description;
  TableLinks links;  // known only with the setting mysql_isolation
  LockKey key;
  Index row;  // by the rowid, which is its only part, or else by the primary key
  // The quoted names of those parts. Empty: the rows cannot be named, as those of a view.
  std::vector<std::string> row_columns;
  std::vector<Index> unique;
  // The parts of the primary key, unless it is the rowid, and their quoted names.
  std::vector<Part> primary;
  std::vector<std::string> primary_columns;
  // The columns of each of the foreign keys. They have no parts if the hook cannot give them.
  std::vector<Index> references;

  // For row images. The parameters of `where_row` and `select_row` are the row_columns. Those of
  // `insert_row` are the plain columns, and then a hidden rowid.
  std::vector<PlainColumn> plain;
  std::string path, where_row, select_row, insert_row;
};

// Equal for values that are equal under the collation.
uint64_t HashOfValue(sqlite3_value* value, std::string_view collation = {});

}  // namespace sextant::sql

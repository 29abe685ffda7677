// Derives from a statement the query that finds the rows to lock for it. Core.
//
// Row locks are advisory, so a query that finds too few or too many rows does no harm.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace sextant::sql {

struct RowQuery {
  std::string table;  // in lower case
  std::string sql;    // its last column is the rowid; it has the statement's parameters
};

// nullopt: `sql` is not a SELECT from one table.
std::optional<RowQuery> RowQueryOf(std::string_view sql);

}  // namespace sextant::sql

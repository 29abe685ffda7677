// Rewrites a statement so that each query with a locking clause calls a function for its rows.
// Core.
//
// The call is the last condition of the query's WHERE. SQLite evaluates a correlated subquery after
// the other conditions, so the function sees only rows that match. A sort would lock them all, so
// the planner must not prefer a sort to an index. The rewritten text therefore tells the planner
// that the condition always holds, and hides the number after LIMIT.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/text/locking_clause.h"

namespace sextant::sql {

// sextant_lock(number of the clause, the values that name a row of each table). False skips the
// row.
inline constexpr char kLockFunction[] = "sextant_lock";

// The query that a locking clause belongs to.
struct LockedQuery {
  // A source is a name in the query's FROM: a table, a view or a common table expression.
  struct Source {
    std::string schema, table, alias;  // in lower case; the alias is the table's name by default
  };
  std::vector<Source> sources;  // those that the clause locks
  bool has_derived = false;     // a subquery is among them, whose rows the function cannot name
  size_t where = 0;             // the offset after WHERE, or 0 without a WHERE
  size_t end = 0;               // the offset of the end of its FROM and WHERE
  size_t limit = 0;             // the offset after a LIMIT that a number follows, or else 0
  std::string arguments = {};   // Each follows a comma. Without any, the function is not called.
};

// Returns one query for each clause.
std::vector<LockedQuery> FindLockedQueries(std::string_view sql,
                                           std::span<const LockingClause> clauses);
std::string WithLockCalls(std::string_view sql, std::span<const LockedQuery> queries);

}  // namespace sextant::sql

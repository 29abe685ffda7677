// Rewrites a statement so that each query with a locking clause calls a function for its rows.
// Core.
//
// The call is the last condition of the query's WHERE. SQLite evaluates a correlated subquery after
// the other conditions, so the function sees only rows that match. A sort would lock them all, so
// the planner is kept from preferring one to an index: it learns that the condition always holds,
// and not the number after LIMIT.
#pragma once

#include <cstddef>
#include <optional>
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
  // A name in its FROM. It may also be that of a view or of a common table expression.
  struct Source {
    std::string schema, table, alias;  // in lower case; the alias is the table's name by default
  };
  std::vector<Source> sources;  // those that the clause locks
  bool has_derived = false;     // a subquery is among them, whose rows the function cannot name
  size_t where = 0;             // the offset after WHERE; 0: it has none
  size_t end = 0;               // the offset of the end of its FROM and WHERE
  size_t limit = 0;             // the offset after a LIMIT that a number follows; 0: it has none
  std::string arguments = {};   // for the function, each after a comma; empty: it is not called
};

// One for each clause.
std::vector<LockedQuery> FindLockedQueries(std::string_view sql,
                                           std::span<const LockingClause> clauses);
std::string WithLockCalls(std::string_view sql, std::span<const LockedQuery> queries);

// The columns that the statement's WHERE requires to equal one value each, in lower case. nullopt:
// it reads several tables or has a subquery, or it is an INSERT that can leave rows out.
std::optional<std::vector<std::string>> FindFixedColumns(std::string_view sql);

}  // namespace sextant::sql

// Where the loaded version of SQLite fails, and how a statement is compiled to avoid that.
//
// Sets of optimizations are bit masks for SQLITE_TESTCTRL_OPTIMIZATIONS.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "sql/text/statement_kind.h"

namespace sextant::sql {

inline constexpr uint32_t kAllOptimizations = ~0u;

// Those to switch off for every statement.
uint32_t FaultyOptimizations();
// Those to switch off for the first statement of `sql`.
uint32_t FaultyOptimizationsFor(std::string_view sql);

// Before 3.41.2 a DELETE or UPDATE may compute a subquery of its WHERE when it has changed the
// first rows that this reads. With a LIMIT it finds all rows before it changes any.
bool MustFindRowsFirst(Verb verb, std::string_view statement);
std::string WithLimit(std::string_view statement);

// Whether the first statement of `sql` must be refused for its nested parentheses. Before 3.46
// SQLite's parser refuses more than 100 levels itself; 3.46 would overflow the thread's stack.
bool IsNestedTooDeeply(std::string_view sql);

}  // namespace sextant::sql

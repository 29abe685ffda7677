// What a statement does to its client's session: the variables that it sets and the named locks
// that it takes. SQLite only computes the values, as columns of a query. The frontend does the
// rest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "frontend/dialect/cursor.h"
#include "frontend/dialect/tree.h"
#include "sql/request/lock_call.h"
#include "sql/request/value.h"

namespace sextant::mysql {

struct VariableChange {
  std::string name;  // with @ or @@
  // Where the value is. With neither, it is DEFAULT.
  std::optional<size_t> column;
  std::optional<sql::Value> constant;
};

// Its arguments are the columns from `column` on, and its result replaces them.
struct LockColumn {
  size_t column = 0;  // once the calls before it are replaced
  sql::LockCall::Function function = sql::LockCall::kGet;
};

// The LIMIT of SQL_CALC_FOUND_ROWS. The query has none, so that its rows can be counted.
struct RowRange {
  int64_t offset = 0, count = INT64_MAX;
};

struct SessionEffects {
  std::vector<VariableChange> changes;
  std::vector<LockColumn> locks;
  bool asks_for_locks = false;  // it has calls that are no such columns (lock_calls.h)
  bool consumes_row = false;    // SET and INTO: the client does not get it
  std::optional<RowRange> range;

  size_t bytes() const;
};

// Takes INTO, SQL_CALC_FOUND_ROWS, and the columns that are `@a := x` or a lock function, out of a
// client's query.
SessionEffects TakeSessionEffects(Cursor& cursor, Select* select);

// Reads a SET statement. `values` gets the expressions that are not constants.
SessionEffects ParseSet(Cursor& cursor, std::vector<ResultColumn>* values);

}  // namespace sextant::mysql

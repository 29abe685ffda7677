// Measures a table before it changes, and refuses a rebuild that cannot fit.
#pragma once

#include <optional>
#include <string>

#include "compute-node/sql/request_context.h"

namespace sextant::sql {

// Reads `table` of the main database, under the write lock. An empty name is not checked. If the
// result is false, the context has the error.
bool CheckRebuildSpace(RequestContext& context, const std::string& table);

// Likewise finds whether `table` exceeds SqlOptions::small_table_bytes. It reads no more than that.
bool MeasureTable(RequestContext& context, const std::string& table, std::optional<bool>* is_large);

}  // namespace sextant::sql

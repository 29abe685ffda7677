// Refuses the rebuild of a large table that cannot fit, before any row is copied.
#pragma once

#include <string>

#include "compute-node/sql/request_context.h"

namespace sextant::sql {

// Reads `table` of the main database, under the write lock. An empty name is not checked. If the
// result is false, the context has the error.
bool CheckRebuildSpace(RequestContext& context, const std::string& table);

}  // namespace sextant::sql

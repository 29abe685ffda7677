// sql_safe_updates: an UPDATE or DELETE needs a LIMIT, or a condition for which an index serves.
#pragma once

#include "absl/status/status.h"
#include "frontend/dialect/tree.h"

namespace sextant::mysql {

// `filter` has its types resolved. `changed`: the table that the statement writes.
absl::Status CheckSafeUpdate(const Filter& filter, const Source& changed);

}  // namespace sextant::mysql

// What ANALYZE has found, as SQL that puts it where there is something else.
//
// Told as a whole, and not row by row: copies that once made their own statistics have the same
// rows under other row ids.
#pragma once

#include <sqlite3.h>

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace sextant::binlog {

// Whether ANALYZE keeps its findings in this table.
inline bool HoldsStatistics(std::string_view table) { return table.starts_with("sqlite_stat"); }

absl::StatusOr<std::vector<std::string>> StatisticsSql(sqlite3* db);

}  // namespace sextant::binlog

// Inside the router, errors are absl::Status. These functions carry a sql::Error through it.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "sql/request/types.h"

namespace sextant::shard {

absl::Status ToStatus(const sql::Error& error);
sql::Error ToError(const absl::Status& status);

// An error of SQLite, with its extended code.
absl::Status SqliteFailure(int code, std::string_view message);

// UNIMPLEMENTED: "a sharded database cannot WHAT: ADVICE".
absl::Status Cannot(std::string_view what, std::string_view advice);

// UNAVAILABLE, for what must wait until no shard stores rows of another.
absl::Status SplitIsUnderWay();

}  // namespace sextant::shard

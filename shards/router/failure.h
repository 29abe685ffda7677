// Inside the router, errors are absl::Status. ToStatus puts a sql::Error into one.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "sql/request/types.h"

namespace sextant::shard {

using sql::ToError;
using sql::ToStatus;

// An error of SQLite, with its extended code.
absl::Status SqliteFailure(int code, std::string_view message);

// UNIMPLEMENTED: "a sharded database cannot WHAT: ADVICE".
absl::Status Cannot(std::string_view what, std::string_view advice);

// UNAVAILABLE, for what must wait until no shard stores rows of another.
absl::Status SplitIsUnderWay();

}  // namespace sextant::shard

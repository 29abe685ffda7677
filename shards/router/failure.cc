// See failure.h.
#include "shards/router/failure.h"

#include <sqlite3.h>

#include <string>

#include "common/base/text.h"
#include "sql/text/sqlite_message.h"

namespace sextant::shard {

absl::Status SqliteFailure(int code, std::string_view message) {
  const bool is_used_up = code == SQLITE_NOMEM || code == SQLITE_FULL;
  sql::Error error{.code = is_used_up ? absl::StatusCode::kResourceExhausted
                                      : absl::StatusCode::kInvalidArgument,
                   .sqlite_code = code,
                   .message = std::string(message)};
  error.mysql_number = sql::TakeMysqlNumber(code, &error.message);
  return ToStatus(error);
}

absl::Status Cannot(std::string_view what, std::string_view advice) {
  return absl::UnimplementedError(Text("a sharded database cannot ", what, ": ", advice));
}

absl::Status SplitIsUnderWay() {
  return absl::UnavailableError("a shard is being split: retry when the split is done");
}

}  // namespace sextant::shard

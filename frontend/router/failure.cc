// See failure.h.
#include "frontend/router/failure.h"

#include <sqlite3.h>

#include <cstring>
#include <string>

#include "absl/strings/cord.h"
#include "common/base/text.h"

namespace sextant::shard {
namespace {

constexpr char kDetailsUrl[] = "sextant/sql-error";

// It never leaves the process.
struct ErrorDetails {
  int sqlite_code;
  sql::Outcome outcome;
  bool is_retriable, ends_session;
};

}  // namespace

absl::Status ToStatus(const sql::Error& error) {
  absl::Status status(error.code, error.message);
  const ErrorDetails details{error.sqlite_code, error.outcome, error.is_retriable,
                             error.ends_session};
  std::string bytes(sizeof(details), '\0');
  std::memcpy(bytes.data(), &details, sizeof(details));
  status.SetPayload(kDetailsUrl, absl::Cord(bytes));
  return status;
}

sql::Error ToError(const absl::Status& status) {
  sql::Error error = sql::ErrorFromStatus(status, absl::IsUnavailable(status));
  if (const auto payload = status.GetPayload(kDetailsUrl)) {
    ErrorDetails details{};
    std::memcpy(&details, std::string(*payload).data(), sizeof(details));
    error.sqlite_code = details.sqlite_code;
    error.outcome = details.outcome;
    error.is_retriable = details.is_retriable;
    error.ends_session = details.ends_session;
  }
  return error;
}

absl::Status SqliteFailure(int code, std::string_view message) {
  const bool is_used_up = code == SQLITE_NOMEM || code == SQLITE_FULL;
  return ToStatus({.code = is_used_up ? absl::StatusCode::kResourceExhausted
                                      : absl::StatusCode::kInvalidArgument,
                   .sqlite_code = code,
                   .message = std::string(message)});
}

absl::Status Cannot(std::string_view what, std::string_view advice) {
  return absl::UnimplementedError(Text("a sharded database cannot ", what, ": ", advice));
}

absl::Status SplitIsUnderWay() {
  return absl::UnavailableError("a shard is being split: retry when the split is done");
}

}  // namespace sextant::shard

// See types.h.
#include "sql/request/types.h"

#include <cstring>

#include "absl/strings/cord.h"

namespace sextant::sql {
namespace {

constexpr char kDetailsUrl[] = "sextant/sql-error";

struct ErrorDetails {
  int sqlite_code;
  uint16_t mysql_number;
  Outcome outcome;
  bool is_retriable, ends_session;
};

}  // namespace

Error ErrorFromStatus(const absl::Status& status, bool is_retriable) {
  Error error = ToError(status);
  return {.code = error.code,
          .message = std::move(error.message),
          .is_retriable = is_retriable,
          .mysql_number = error.mysql_number};
}

absl::Status ToStatus(const Error& error) {
  absl::Status status(error.code, error.message);
  const ErrorDetails details{error.sqlite_code, error.mysql_number, error.outcome,
                             error.is_retriable, error.ends_session};
  std::string bytes(sizeof(details), '\0');
  std::memcpy(bytes.data(), &details, sizeof(details));
  status.SetPayload(kDetailsUrl, absl::Cord(bytes));
  return status;
}

Error ToError(const absl::Status& status) {
  ErrorDetails details{.outcome = Outcome::kNotCommitted,
                       .is_retriable = absl::IsUnavailable(status)};
  if (const auto payload = status.GetPayload(kDetailsUrl)) {
    std::memcpy(&details, std::string(*payload).data(), sizeof(details));
  }
  return {.code = status.code(),
          .sqlite_code = details.sqlite_code,
          .message = std::string(status.message()),
          .outcome = details.outcome,
          .is_retriable = details.is_retriable,
          .ends_session = details.ends_session,
          .mysql_number = details.mysql_number};
}

}  // namespace sextant::sql

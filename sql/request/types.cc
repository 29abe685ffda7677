// See types.h.
#include "sql/request/types.h"

#include <cstring>

#include "absl/strings/cord.h"
#include "sql/request/lock_call.h"

namespace sextant::sql {
namespace {

constexpr char kDetailsUrl[] = "sextant/sql-error";

struct ErrorDetails {
  int sqlite_code;
  uint16_t mysql_number;
  Outcome outcome;
  bool is_retriable, ends_session;
  // The name of the lock follows the details.
  bool has_question;
  uint32_t place;
  LockCall::Function function;
  int64_t timeout_ms;
};

}  // namespace

Error ErrorFromStatus(const absl::Status& status, bool is_retriable) {
  Error error = ToError(status);
  return {.code = error.code,
          .message = std::move(error.message),
          .is_retriable = is_retriable,
          .mysql_number = error.mysql_number,
          .lock_question = std::move(error.lock_question)};
}

absl::Status ToStatus(const Error& error) {
  absl::Status status(error.code, error.message);
  const bool has_question = error.lock_question != nullptr;
  const auto [place, call] = has_question ? *error.lock_question : LockQuestion();
  const ErrorDetails details{
      error.sqlite_code,  error.mysql_number, error.outcome, error.is_retriable,
      error.ends_session, has_question,       place,         call.function,
      call.timeout_ms};
  std::string bytes(sizeof(details), '\0');
  std::memcpy(bytes.data(), &details, sizeof(details));
  status.SetPayload(kDetailsUrl, absl::Cord(bytes + call.name));
  return status;
}

Error ToError(const absl::Status& status) {
  ErrorDetails details{.outcome = Outcome::kNotCommitted,
                       .is_retriable = absl::IsUnavailable(status)};
  std::shared_ptr<const LockQuestion> question;
  if (const auto payload = status.GetPayload(kDetailsUrl)) {
    const std::string bytes(*payload);
    std::memcpy(&details, bytes.data(), sizeof(details));
    if (details.has_question) {
      question = std::make_shared<LockQuestion>(LockQuestion{
          details.place, {details.function, bytes.substr(sizeof(details)), details.timeout_ms}});
    }
  }
  return {.code = status.code(),
          .sqlite_code = details.sqlite_code,
          .message = std::string(status.message()),
          .outcome = details.outcome,
          .is_retriable = details.is_retriable,
          .ends_session = details.ends_session,
          .mysql_number = details.mysql_number,
          .lock_question = std::move(question)};
}

}  // namespace sextant::sql

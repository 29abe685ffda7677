// See errors.h.
#include "frontend/mysql/errors.h"

#include <sqlite3.h>

#include <iterator>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "common/sql/sqlite_message.h"

namespace sextant::mysql {
namespace {

struct Constraint {
  int sqlite_code;
  uint16_t number;
  const char* state;
};
constexpr Constraint kConstraints[] = {{SQLITE_CONSTRAINT_UNIQUE, 1062, "23000"},
                                       {SQLITE_CONSTRAINT_PRIMARYKEY, 1062, "23000"},
                                       {SQLITE_CONSTRAINT_ROWID, 1062, "23000"},
                                       {SQLITE_CONSTRAINT_NOTNULL, 1048, "23000"},
                                       {SQLITE_CONSTRAINT_FOREIGNKEY, 1452, "23000"},
                                       {SQLITE_CONSTRAINT_CHECK, 3819, "HY000"},
                                       {SQLITE_CONSTRAINT_TRIGGER, 1644, "45000"},
                                       {SQLITE_MISMATCH, 1366, "HY000"},
                                       {SQLITE_TOOBIG, 1153, "08S01"}};

struct MistakeNumber {
  sql::Mistake mistake;
  uint16_t number;
  const char* state;
};
constexpr MistakeNumber kMistakes[] = {{sql::Mistake::kSyntax, 1064, "42000"},
                                       {sql::Mistake::kTooDeep, 1064, "42000"},
                                       {sql::Mistake::kNoSuchTable, 1146, "42S02"},
                                       {sql::Mistake::kNoSuchColumn, 1054, "42S22"},
                                       {sql::Mistake::kNoSuchFunction, 1305, "42000"},
                                       {sql::Mistake::kNoSuchIndex, 1091, "42000"},
                                       {sql::Mistake::kNoSuchSavepoint, 1305, "42000"},
                                       {sql::Mistake::kAmbiguousColumn, 1052, "23000"},
                                       {sql::Mistake::kDuplicateColumn, 1060, "42S21"},
                                       {sql::Mistake::kAlreadyExists, 1050, "42S01"},
                                       {sql::Mistake::kValueCount, 1136, "21S01"}};

std::pair<uint16_t, const char*> NumberOf(const sql::Error& error) {
  if (error.outcome == sql::Outcome::kUnknown) return {1180, "HY000"};
  for (const Constraint& constraint : kConstraints) {
    if (constraint.sqlite_code == error.sqlite_code) return {constraint.number, constraint.state};
  }
  if (error.sqlite_code == SQLITE_ERROR) {
    const sql::Mistake mistake = sql::ParseSqliteMessage(error.message).mistake;
    for (const MistakeNumber& known : kMistakes) {
      if (known.mistake == mistake) return {known.number, known.state};
    }
  }
  if (error.is_nothing_done) return {1290, "HY000"};  // this node only reads
  switch (error.code) {
    case absl::StatusCode::kAborted:
      return {kConflict, "40001"};
    case absl::StatusCode::kDeadlineExceeded:
      return {error.sqlite_code == SQLITE_INTERRUPT ? 3024 : 1205, "HY000"};
    case absl::StatusCode::kFailedPrecondition:  // fenced
      return {error.sqlite_code == 0 ? 1053 : 1105, error.sqlite_code == 0 ? "08S01" : "HY000"};
    case absl::StatusCode::kUnavailable:
      return {1053, "08S01"};
    case absl::StatusCode::kPermissionDenied:
      return {1142, "42000"};
    case absl::StatusCode::kUnauthenticated:
      return {1045, "28000"};
    case absl::StatusCode::kResourceExhausted:
      return {error.sqlite_code == SQLITE_FULL ? 1114 : 1041, "HY000"};
    case absl::StatusCode::kCancelled:
      return {error.ends_session ? 1927 : 1317, "70100"};
    default:
      return {1105, "HY000"};
  }
}

}  // namespace

MysqlError ErrorOf(const sql::Error& error) {
  // This is how an edge reports a node that has no room for another session.
  if (error.code == absl::StatusCode::kResourceExhausted && error.sqlite_code == SQLITE_BUSY) {
    return TooManySessionsError(error.message);
  }
  const auto [number, state] = NumberOf(error);
  MysqlError ours{.number = number, .state = state, .message = error.message};
  if (error.outcome == sql::Outcome::kPartlyCommitted) {
    ours.message += "; the statement's earlier changes are committed";
  }
  ours.ends_connection = number == 1053 || number == 1045 || error.ends_session;
  return ours;
}

MysqlError ErrorOfText(const absl::Status& why) {
  MysqlError error{.number = 1064, .state = "42000", .message = std::string(View(why.message()))};
  switch (why.code()) {
    case absl::StatusCode::kUnimplemented:
      error.number = 1235;
      break;
    case absl::StatusCode::kNotFound:
      error.number = 1193;
      error.state = "HY000";
      break;
    case absl::StatusCode::kOutOfRange:
      error.number = 1231;
      break;
    case absl::StatusCode::kFailedPrecondition:
      error.number = 1049;
      break;
    case absl::StatusCode::kResourceExhausted:
      error.number = 1041;
      error.state = "HY000";
      break;
    default:
      break;
  }
  return error;
}

MysqlError ShutdownError(std::string_view why, bool was_in_transaction) {
  return {.number = 1053,
          .state = "08S01",
          .message = Text(why, was_in_transaction
                                   ? "; the transaction is rolled back: connect again and repeat it"
                                   : "; nothing was done: connect again"),
          .ends_connection = true};
}

MysqlError TooManySessionsError(std::string_view why) {
  return {.number = 1040, .state = "08004", .message = std::string(why), .ends_connection = true};
}

MysqlError DeniedError(std::string_view why) {
  return {.number = 1045,
          .state = "28000",
          .message = Text("Access denied: ", why),
          .ends_connection = true};
}

MysqlError ClosedError(const absl::Status& why) {
  if (!absl::IsCancelled(why)) return DeniedError(View(why.message()));
  return {.number = 1927,
          .state = "70100",
          .message = std::string(why.message()),
          .ends_connection = true};
}

void AppendError(const MysqlError& error, std::string* out) {
  out->push_back('\xff');
  out->push_back(static_cast<char>(error.number & 0xff));
  out->push_back(static_cast<char>(error.number >> 8));
  out->append(Text(*error.state != '\0' ? "#" : "", error.state, error.message));
}

}  // namespace sextant::mysql

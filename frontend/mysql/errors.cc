// See errors.h.
#include "frontend/mysql/errors.h"

#include <sqlite3.h>

#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "sql/text/sqlite_message.h"

namespace sextant::mysql {
namespace {

// Of the numbers that do not have HY000.
constexpr std::pair<const char*, std::string_view> kStates[] = {
    {"08S01", "1047 1053 1153"},
    {"0A000", "1846"},
    {"21000", "1222 1241 1242"},
    {"21S01", "1136"},
    {"22001", "1406"},
    {"22003", "1264 1690"},
    {"22004", "1138"},
    {"22007", "1292"},
    {"22012", "1365"},
    {"22032", "3140 3141"},
    {"01000", "1265"},
    {"23000", "1022 1048 1052 1062 1216 1217 1451 1452"},
    {"25001", "1568"},
    {"25006", "1792"},
    {"28000", "1045"},
    {"40001", "1213"},
    {"42000",
     "1049 1055 1059 1061 1063 1064 1066 1067 1068 1071 1072 1074 1075 1090 1091 1110 1115 1140 "
     "1142 1170 1171 1172 1227 1231 1232 1235 1239 1280 1305 1425 1426 1427 1582 1701 3057"},
    {"42S01", "1050"},
    {"42S02", "1051 1109 1146"},
    {"42S21", "1060"},
    {"42S22", "1054"},
    {"45000", "1644"},
    {"70100", "1317 1927"}};

constexpr std::pair<int, uint16_t> kSqliteCodes[] = {{SQLITE_CONSTRAINT_UNIQUE, 1062},
                                                     {SQLITE_CONSTRAINT_PRIMARYKEY, 1062},
                                                     {SQLITE_CONSTRAINT_ROWID, 1062},
                                                     {SQLITE_CONSTRAINT_NOTNULL, 1048},
                                                     {SQLITE_CONSTRAINT_FOREIGNKEY, 1452},
                                                     {SQLITE_CONSTRAINT_CHECK, 3819},
                                                     {SQLITE_CONSTRAINT_TRIGGER, 1644},
                                                     {SQLITE_MISMATCH, 1366},
                                                     {SQLITE_TOOBIG, 1153}};

constexpr std::pair<sql::Mistake, uint16_t> kMistakes[] = {
    {sql::Mistake::kSyntax, 1064},          {sql::Mistake::kTooDeep, 1064},
    {sql::Mistake::kNoSuchTable, 1146},     {sql::Mistake::kNoSuchColumn, 1054},
    {sql::Mistake::kNoSuchFunction, 1305},  {sql::Mistake::kNoSuchIndex, 1091},
    {sql::Mistake::kNoSuchSavepoint, 1305}, {sql::Mistake::kAmbiguousColumn, 1052},
    {sql::Mistake::kDuplicateColumn, 1060}, {sql::Mistake::kAlreadyExists, 1050},
    {sql::Mistake::kValueCount, 1136}};

uint16_t NumberOf(const sql::Error& error) {
  if (error.outcome == sql::Outcome::kUnknown) return 1180;
  // SQLite reports RESTRICT with the code of a trigger's error.
  if (error.sqlite_code == SQLITE_CONSTRAINT_TRIGGER &&
      error.message.starts_with("FOREIGN KEY constraint failed")) {
    return 1451;
  }
  for (const auto& [sqlite_code, number] : kSqliteCodes) {
    if (sqlite_code == error.sqlite_code) return number;
  }
  // SQLite has the second code for a mistake that it finds after another session's definition.
  if (error.sqlite_code == SQLITE_ERROR || error.sqlite_code == SQLITE_SCHEMA) {
    const sql::Mistake found = sql::ParseSqliteMessage(error.message).mistake;
    for (const auto& [mistake, number] : kMistakes) {
      if (mistake == found) return number;
    }
  }
  if (error.is_nothing_done) return 1290;  // this node only reads
  switch (error.code) {
    case absl::StatusCode::kAborted:
      return kConflict;
    case absl::StatusCode::kDeadlineExceeded:
      return error.sqlite_code == SQLITE_INTERRUPT ? 3024 : 1205;
    case absl::StatusCode::kFailedPrecondition:  // fenced
      return error.sqlite_code == 0 ? 1053 : 1105;
    case absl::StatusCode::kUnavailable:
      return 1053;
    case absl::StatusCode::kPermissionDenied:
      return 1142;
    case absl::StatusCode::kUnauthenticated:
      return 1045;
    case absl::StatusCode::kResourceExhausted:
      return error.sqlite_code == SQLITE_FULL ? 1114 : 1041;
    case absl::StatusCode::kCancelled:
      return error.ends_session ? 1927 : 1317;
    default:
      return 1105;
  }
}

uint16_t NumberOf(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kUnimplemented:
      return 1235;
    case absl::StatusCode::kNotFound:
      return 1193;
    case absl::StatusCode::kOutOfRange:
      return 1231;
    case absl::StatusCode::kFailedPrecondition:
      return 1049;
    case absl::StatusCode::kResourceExhausted:
      return 1041;
    default:
      return 1064;
  }
}

}  // namespace

MysqlError NumberedError(uint16_t number, std::string message) {
  MysqlError error{.number = number, .message = std::move(message)};
  const std::string digits = Text(number);
  for (const auto& [state, numbers] : kStates) {
    if (numbers.find(digits) != std::string_view::npos) error.state = state;
  }
  return error;
}

MysqlError ErrorOf(const sql::Error& error) {
  // This is how an edge reports a node that has no room for another session.
  if (error.code == absl::StatusCode::kResourceExhausted && error.sqlite_code == SQLITE_BUSY) {
    return TooManySessionsError(error.message);
  }
  const uint16_t number = NumberOf(error);
  const bool has_own = error.mysql_number != 0 && error.outcome != sql::Outcome::kUnknown;
  MysqlError ours = NumberedError(has_own ? error.mysql_number : number, error.message);
  if (number == 1290 && error.writer.has_value()) {
    ours.message += " (that is its gRPC address: use its MySQL address, or an edge)";
  }
  if (error.outcome == sql::Outcome::kPartlyCommitted) {
    ours.message += "; the statement's earlier changes are committed";
  }
  ours.ends_connection = ours.number == 1053 || ours.number == 1045 || error.ends_session;
  return ours;
}

bool MayPassOnRetry(const sql::Error& error) {
  if (error.outcome != sql::Outcome::kNotCommitted || error.ends_session) return false;
  if ((error.sqlite_code & 0xff) == SQLITE_IOERR &&
      error.code != absl::StatusCode::kResourceExhausted)
    return true;
  const bool is_too_old = error.code == absl::StatusCode::kOutOfRange && error.sqlite_code == 0;
  return is_too_old || NumberOf(error) == kConflict || NumberOf(error) == 1205;
}

MysqlError ErrorOfText(const absl::Status& why) {
  const sql::Error error = sql::ToError(why);
  return NumberedError(error.mysql_number != 0 ? error.mysql_number : NumberOf(why.code()),
                       error.message);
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

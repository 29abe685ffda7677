// See sql_error.h.
#include "compute-node/sql/sql_error.h"

#include <string>
#include <string_view>
#include <utility>

#include "common/base/byte_size.h"
#include "common/base/text.h"
#include "compute-node/sql/guards/sql_budget.h"
#include "sql/request/lock_call.h"
#include "sql/sqlite/newer_functions.h"
#include "sql/sqlite/temp_file.h"
#include "sql/text/sqlite_message.h"

namespace sextant::sql {
namespace {

absl::StatusCode CodeOf(int sqlite_code) {
  if (sqlite_code == SQLITE_BUSY_SNAPSHOT) return absl::StatusCode::kAborted;
  if (sqlite_code == SQLITE_CONSTRAINT_UNIQUE || sqlite_code == SQLITE_CONSTRAINT_PRIMARYKEY ||
      sqlite_code == SQLITE_CONSTRAINT_ROWID) {
    return absl::StatusCode::kAlreadyExists;
  }
  switch (PrimaryCode(sqlite_code)) {
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
      return absl::StatusCode::kAborted;
    case SQLITE_NOMEM:
    case SQLITE_FULL:
      return absl::StatusCode::kResourceExhausted;
    case SQLITE_AUTH:
    case SQLITE_PERM:
    case SQLITE_READONLY:
      return absl::StatusCode::kPermissionDenied;
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
      return absl::StatusCode::kDataLoss;
    case SQLITE_IOERR:
    case SQLITE_CANTOPEN:
      return absl::StatusCode::kUnavailable;
    case SQLITE_INTERRUPT:
      return absl::StatusCode::kCancelled;
    case SQLITE_INTERNAL:
      return absl::StatusCode::kInternal;
    default:
      return absl::StatusCode::kInvalidArgument;
  }
}

bool IsRetriable(absl::StatusCode code) {
  return code == absl::StatusCode::kAborted || code == absl::StatusCode::kUnavailable ||
         code == absl::StatusCode::kDeadlineExceeded ||
         code == absl::StatusCode::kResourceExhausted;
}

// Which limit on memory or disk was reached; OK: none.
absl::Status UsedUp(int sqlite_code, StopReason stop, const ConnectionOptions& options) {
  if (absl::Status lack = LackOfTemp(sqlite_code); !lack.ok()) return lack;
  const bool is_nomem = PrimaryCode(sqlite_code) == SQLITE_NOMEM;
  if (!is_nomem && sqlite_code != SQLITE_INTERRUPT) return absl::OkStatus();
  if (stop == StopReason::kOutOfMemory) {
    return absl::ResourceExhaustedError(
        Text("the statement needs more memory than a session may use: the limit is ",
             FormatByteSize(options.max_memory_bytes),
             " of changed pages in a transaction; split it up"));
  }
  return is_nomem || stop == StopReason::kNodeOutOfMemory ? HeapUsedUp() : absl::OkStatus();
}

// A refusal that is ours, so that SQLite has no message for it.
Error Refused(int sqlite_code, std::string message) {
  return {.code = CodeOf(sqlite_code), .sqlite_code = sqlite_code, .message = std::move(message)};
}

// The end of a message in which SQLite reports a limit without its value.
std::string ExplainLimit(sqlite3* db, int sqlite_code, std::string_view message) {
  if (sqlite_code == SQLITE_TOOBIG) {
    return Text(": the limit for a value or a row is ",
                FormatByteSize(sqlite3_limit(db, SQLITE_LIMIT_LENGTH, -1)));
  }
  const Mistake mistake = ParseSqliteMessage(message).mistake;
  if (mistake == Mistake::kTooDeep) return ": the limit is 100 levels of nested syntax";
  constexpr std::pair<Mistake, int> kLimits[] = {
      {Mistake::kTooManyParameters, SQLITE_LIMIT_VARIABLE_NUMBER},
      {Mistake::kTooManyColumns, SQLITE_LIMIT_COLUMN},
      {Mistake::kTooManySelects, SQLITE_LIMIT_COMPOUND_SELECT},
      {Mistake::kTooManyArguments, SQLITE_LIMIT_FUNCTION_ARG},
      {Mistake::kTooManyTriggerLevels, SQLITE_LIMIT_TRIGGER_DEPTH},
      {Mistake::kPatternTooLong, SQLITE_LIMIT_LIKE_PATTERN_LENGTH}};
  for (const auto& [exceeded, limit] : kLimits) {
    if (exceeded == mistake) return Text(": the limit is ", sqlite3_limit(db, limit, -1));
  }
  return "";
}

}  // namespace

bool IsRepeatable(int sqlite_code) {
  switch (PrimaryCode(sqlite_code)) {
    case SQLITE_OK:
    case SQLITE_ERROR:
    case SQLITE_CONSTRAINT:
    case SQLITE_MISMATCH:
    case SQLITE_TOOBIG:
      return true;
    default:
      return false;
  }
}

Error ErrorFromSqlite(Connection& connection, int sqlite_code) {
  if (sqlite_code == kCrashesSqlite) {
    return {.code = absl::StatusCode::kFailedPrecondition,
            .sqlite_code = SQLITE_INTERNAL,
            .message = Text("this statement made SQLite ", sqlite3_libversion(),
                            " crash twice, and is refused: write it in another way")};
  }
  if (sqlite_code == kTextTooLong) {
    return Refused(SQLITE_TOOBIG,
                   Text("the SQL text is too long: the limit is ",
                        FormatByteSize(connection.options().max_sql_bytes), "; split it up"));
  }
  if (sqlite_code == kTooManyParameters || sqlite_code == kNestedTooDeeply) {
    const std::string message =
        sqlite_code == kTooManyParameters ? "too many SQL variables" : "parser stack overflow";
    return Refused(SQLITE_ERROR, message + ExplainLimit(connection.db(), SQLITE_ERROR, message));
  }
  std::string refusal = connection.statements().guard().TakeRefusal();
  sqlite_code = connection.file().read_failure().Explain(sqlite_code);
  const absl::Status note = connection.file().TakeError();
  const StopReason stop = connection.TakeStopReason();
  if (!refusal.empty()) return Refused(SQLITE_AUTH, std::move(refusal));
  Error error;
  error.sqlite_code = sqlite_code;
  error.code = CodeOf(sqlite_code);
  error.message = connection.file().TakeMessage();
  if (error.message.empty()) error.message = sqlite3_errmsg(connection.db());
  error.message += ExplainMissingFunction(error.message);
  error.message += ExplainLimit(connection.db(), sqlite_code, error.message);
  if (const absl::Status used_up = UsedUp(sqlite_code, stop, connection.options()); !used_up.ok()) {
    error.code = used_up.code();
    error.message = std::string(View(used_up.message()));
    return error;
  }
  if (!note.ok() && (IsFileFailure(sqlite_code) || sqlite_code == SQLITE_AUTH)) {
    error.code = note.code();
    // SQLite's "disk I/O error" would blame a disk for what no disk has done.
    error.message = PrimaryCode(sqlite_code) == SQLITE_IOERR
                        ? std::string(View(note.message()))
                        : Text(error.message, ": ", note.message());
    // A volume that is full stays full, a mini-transaction that is too large stays so.
    error.is_retriable = IsRetriable(note.code());
    return error;
  }
  if (stop == StopReason::kNamesAFile) {
    error.message =
        "ATTACH and VACUUM INTO of a file are refused: a session can access only the volume. In "
        "`sextant sql`, .restore FILE loads the tables of a database file and .backup FILE writes "
        "one";
  }
  // The reason may be left from a query of the node's own, whose failure did not matter.
  if (stop == StopReason::kCancelled && PrimaryCode(sqlite_code) == SQLITE_INTERRUPT) {
    error.message = "cancelled: the client went away";
  }
  error.is_retriable = PrimaryCode(sqlite_code) == SQLITE_BUSY;
  error.mysql_number = TakeMysqlNumber(sqlite_code, &error.message);
  if (error.mysql_number == LockQuestion::kErrorNumber)
    error.lock_question = connection.TakeLockQuestion();
  return error;
}

}  // namespace sextant::sql

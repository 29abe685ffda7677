// See errors.h.
#include "frontend/hrana/errors.h"

#include <sqlite3.h>

#include <utility>

#include "frontend/hrana/values.h"

namespace sextant::hrana {
namespace {

#define SEXTANT_NAMED(code) \
  { code, #code }
// SQLite has no function that names them. What is missing here is called by its primary code.
constexpr std::pair<int, std::string_view> kNames[] = {SEXTANT_NAMED(SQLITE_ERROR),
                                                       SEXTANT_NAMED(SQLITE_INTERNAL),
                                                       SEXTANT_NAMED(SQLITE_PERM),
                                                       SEXTANT_NAMED(SQLITE_ABORT),
                                                       SEXTANT_NAMED(SQLITE_BUSY),
                                                       SEXTANT_NAMED(SQLITE_LOCKED),
                                                       SEXTANT_NAMED(SQLITE_NOMEM),
                                                       SEXTANT_NAMED(SQLITE_READONLY),
                                                       SEXTANT_NAMED(SQLITE_INTERRUPT),
                                                       SEXTANT_NAMED(SQLITE_IOERR),
                                                       SEXTANT_NAMED(SQLITE_CORRUPT),
                                                       SEXTANT_NAMED(SQLITE_NOTFOUND),
                                                       SEXTANT_NAMED(SQLITE_FULL),
                                                       SEXTANT_NAMED(SQLITE_CANTOPEN),
                                                       SEXTANT_NAMED(SQLITE_PROTOCOL),
                                                       SEXTANT_NAMED(SQLITE_EMPTY),
                                                       SEXTANT_NAMED(SQLITE_SCHEMA),
                                                       SEXTANT_NAMED(SQLITE_TOOBIG),
                                                       SEXTANT_NAMED(SQLITE_CONSTRAINT),
                                                       SEXTANT_NAMED(SQLITE_MISMATCH),
                                                       SEXTANT_NAMED(SQLITE_MISUSE),
                                                       SEXTANT_NAMED(SQLITE_NOLFS),
                                                       SEXTANT_NAMED(SQLITE_AUTH),
                                                       SEXTANT_NAMED(SQLITE_RANGE),
                                                       SEXTANT_NAMED(SQLITE_NOTADB),
                                                       SEXTANT_NAMED(SQLITE_ABORT_ROLLBACK),
                                                       SEXTANT_NAMED(SQLITE_BUSY_SNAPSHOT),
                                                       SEXTANT_NAMED(SQLITE_BUSY_TIMEOUT),
                                                       SEXTANT_NAMED(SQLITE_CONSTRAINT_CHECK),
                                                       SEXTANT_NAMED(SQLITE_CONSTRAINT_COMMITHOOK),
                                                       SEXTANT_NAMED(SQLITE_CONSTRAINT_DATATYPE),
                                                       SEXTANT_NAMED(SQLITE_CONSTRAINT_FOREIGNKEY),
                                                       SEXTANT_NAMED(SQLITE_CONSTRAINT_FUNCTION),
                                                       SEXTANT_NAMED(SQLITE_CONSTRAINT_NOTNULL),
                                                       SEXTANT_NAMED(SQLITE_CONSTRAINT_PRIMARYKEY),
                                                       SEXTANT_NAMED(SQLITE_CONSTRAINT_ROWID),
                                                       SEXTANT_NAMED(SQLITE_CONSTRAINT_TRIGGER),
                                                       SEXTANT_NAMED(SQLITE_CONSTRAINT_UNIQUE),
                                                       SEXTANT_NAMED(SQLITE_CONSTRAINT_VTAB)};
#undef SEXTANT_NAMED

std::string_view NameOfSqlite(int code) {
  for (const auto& [known, name] : kNames) {
    if (known == code) return name;
  }
  constexpr int kPrimary = 0xff;
  return code > kPrimary ? NameOfSqlite(code & kPrimary) : "SQLITE_ERROR";
}

}  // namespace

std::string_view CodeOf(const sql::Error& error) {
  if (error.outcome == sql::Outcome::kUnknown) return kOutcomeUnknown;
  if (error.sqlite_code != 0) return NameOfSqlite(error.sqlite_code);
  if (error.is_nothing_done) return "SQLITE_READONLY";  // this node only reads
  if (error.code == absl::StatusCode::kCancelled) return "SQLITE_INTERRUPT";
  if (error.code == absl::StatusCode::kUnauthenticated) return "SQLITE_AUTH";
  // Nothing was changed, and the same may pass soon.
  if (error.is_retriable) return kBusy;
  if (error.code == absl::StatusCode::kResourceExhausted) return "SQLITE_TOOBIG";
  return error.code == absl::StatusCode::kAborted ? "SQLITE_ABORT" : "SQLITE_ERROR";
}

std::string ErrorText(const sql::Error& error) {
  std::string message = error.message;
  if (error.outcome == sql::Outcome::kPartlyCommitted) {
    message += "; the statement's earlier changes are committed";
  } else if (error.outcome == sql::Outcome::kUnknown && error.sqlite_code != 0) {
    message += "; the commit may still take effect; check the data before you retry";
  }
  return ErrorText(message, CodeOf(error));
}

std::string ErrorText(const absl::Status& why, bool is_retriable) {
  return ErrorText(sql::ErrorFromStatus(why, is_retriable));
}

std::string ErrorText(std::string_view message, std::string_view code) {
  std::string text = R"({"message":)";
  AppendText(message, &text);
  text += R"(,"code":)";
  AppendText(code, &text);
  text += "}";
  return text;
}

}  // namespace sextant::hrana

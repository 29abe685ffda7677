// Errors in Hrana's JSON: {"message": ..., "code": ...}. Codes are SQLite's names, which clients of
// libSQL know, and a few of the protocol's own.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "sql/request/types.h"

namespace sextant::hrana {

// The stream is gone, and its transaction with it.
inline constexpr char kStreamExpired[] = "STREAM_EXPIRED";
// The commit may have taken effect, or may yet do: nobody must repeat it blindly.
inline constexpr char kOutcomeUnknown[] = "COMMIT_OUTCOME_UNKNOWN";
inline constexpr char kBadRequest[] = "INVALID_REQUEST";
// The server cannot serve now, and has run nothing.
inline constexpr char kBusy[] = "SQLITE_BUSY";
// --sql-memory is used up.
inline constexpr char kNoMemory[] = "SQLITE_NOMEM";

// "SQLITE_CONSTRAINT_UNIQUE"
std::string_view CodeOf(const sql::Error& error);

std::string ErrorText(const sql::Error& error);
std::string ErrorText(const absl::Status& why, bool is_retriable = false);
std::string ErrorText(std::string_view message, std::string_view code);

}  // namespace sextant::hrana

// PRAGMA max_execution_time is a setting of the session that SQLite does not know.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace sextant::sql {

struct TimeLimitPragma {
  enum Kind { kRead, kSet, kInvalid };
  Kind kind = kRead;
  uint32_t milliseconds = 0;
};

// Takes "PRAGMA [schema.]max_execution_time [= N | (N)]" off the front of *sql, with its semicolon.
// nullopt: it is another statement, and *sql is unchanged.
std::optional<TimeLimitPragma> TakeTimeLimitPragma(std::string_view* sql);

}  // namespace sextant::sql

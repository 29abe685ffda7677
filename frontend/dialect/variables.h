// MySQL's system variables: what is in force, and what may be set.
//
// Programs set many of them when they begin, out of habit. What changes no answer is accepted and
// has no effect; what would make later statements mean something else is done, or refused.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "frontend/dialect/tokens.h"

namespace sextant::mysql {

inline constexpr char kServerVersion[] = "8.0.36-Sextant";
inline constexpr char kDatabase[] = "main";  // the one that there is, by SQLite's name

// What a connection is, as its statements may ask.
struct Session {
  uint32_t connection_id = 0;
  std::string user;
  bool is_autocommit = true;
  bool has_foreign_keys = false;
  int64_t last_insert_id = 0, row_count = -1;
  std::optional<uint32_t> max_execution_ms;  // unset: the default
  uint32_t default_max_execution_ms = 0;
};

// The value of "@@name", "@@session.name" or "@@global.name". NOT_FOUND: there is none.
absl::StatusOr<std::string> VariableValue(std::string_view name, const Session& session);
// SQL that gives all of them, as SHOW VARIABLES does.
std::string VariablesSql(const Session& session);

// What a SET changes; the rest of it has no effect.
struct Settings {
  std::optional<bool> is_autocommit, has_foreign_keys;
  bool sets_time_limit = false;
  std::optional<uint32_t> max_execution_ms;  // unset: DEFAULT
};
// UNIMPLEMENTED: it would change what statements mean.
absl::StatusOr<Settings> ReadSet(const Tokens& tokens, const Session& session);

}  // namespace sextant::mysql

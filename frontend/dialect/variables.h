// The session of a MySQL client, with its system variables and user variables.
//
// Every system variable of MySQL can be read, and is NULL unless its value is known. One that could
// change a result has its effect, or is refused. The others may be set, because programs do so out
// of habit, and go on showing what is in force.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/auth/role.h"
#include "common/base/database.h"
#include "sql/request/database_settings.h"
#include "sql/request/types.h"
#include "sql/request/value.h"

namespace sextant::mysql {

inline constexpr char kServerVersion[] = "8.0.36-Sextant";
// The scope of SET TRANSACTION, as in "@@next.transaction_isolation".
inline constexpr std::string_view kNextScope = "next.";

// Its value is a JSON object of all system variables, as SHOW VARIABLES has them.
inline constexpr std::string_view kAllVariables = "@@*";
// Their values are JSON arrays of MySQL's names for privileges: all, and those of the session.
inline constexpr std::string_view kAllPrivileges = "@@*privileges";
inline constexpr std::string_view kOwnPrivileges = "@@*own_privileges";
// Its value is the number of sessions that SHOW PROCESSLIST would show as running.
inline constexpr std::string_view kRunningSessions = "@@*running";

// What a connection is, as its statements may ask.
struct Session {
  uint32_t connection_id = 0;
  std::string user;
  auth::Role role = auth::Role::kAdmin;
  std::string database = kMainDatabase;
  bool wants_found_rows = false;  // as the affected rows, and not the changed ones
  bool is_autocommit = true;
  int64_t last_insert_id = 0, row_count = -1, warning_count = 0, error_count = 0;
  std::optional<int64_t> found_rows;
  std::optional<int64_t> last_rowid;         // of SQLite's last_insert_rowid()
  std::optional<uint32_t> max_execution_ms;  // unset: the default
  uint32_t default_max_execution_ms = 0;
  bool is_on_reader = false;
  uint64_t binlog_volume = 0;               // whose binlog this server has; 0: none
  sql::DatabaseSettings settings;           // as of the last response
  std::optional<sql::Isolation> isolation;  // the level that is in force; unset: the default
  // User variables as "@name", and the other system variables that are set as "name". Lower case.
  std::map<std::string, sql::Value, std::less<>> variables;

  // Of a system variable; nullopt: it is not set.
  std::optional<int64_t> Number(std::string_view name) const;
  bool Contains(std::string_view name, std::string_view text) const;
  size_t variable_bytes() const;
  uint32_t modes() const;  // as in sql::MysqlMode
};

// Equal on all nodes of a volume, and far from the small ids that replicas are given.
inline uint32_t ServerId(uint64_t volume) { return (volume & 0x3fff'ffff) | 0x4000'0000; }

// `name` is "@name", "@@name", "@@session.name" or "@@global.name". NOT_FOUND: there is no such
// system variable.
absl::StatusOr<sql::Value> VariableValue(std::string_view name, const Session& session);
// Whether reading or setting it needs Session::settings.
bool DependsOnSettings(std::string_view name);

// `value`: nullopt is DEFAULT. OUT_OF_RANGE: not a value of it. UNIMPLEMENTED: it would not have
// its effect.
absl::Status SetVariable(std::string_view name, const std::optional<sql::Value>& value,
                         Session* session, std::vector<std::string>* warnings);

}  // namespace sextant::mysql

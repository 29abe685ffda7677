// See variables.h.
#include "frontend/dialect/variables.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/base/ids.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/dialect/tokens.h"

namespace sextant::mysql {
namespace {

struct Variable {
  enum Use : uint8_t {
    kIgnored,  // setting it could change no result
    kFixed,    // it may only be set to its value
    kSwitch,
    kNumber,
    kSeconds,  // as in MySQL, from one second to a year
    kOwnRule,
  };
  std::string_view name, value;  // ON and OFF are read as 1 and 0
  Use use = kIgnored;
};
constexpr Variable kVariables[] = {
    {"auto_increment_increment", "1", Variable::kFixed},
    {"auto_increment_offset", "1", Variable::kFixed},
    {"autocommit", "ON", Variable::kSwitch},
    {"binlog_checksum", "CRC32", Variable::kFixed},
    {"binlog_format", "ROW", Variable::kFixed},
    {"binlog_row_image", "FULL", Variable::kFixed},
    {"binlog_row_metadata", "FULL", Variable::kFixed},
    {"character_set_client", "utf8mb4", Variable::kOwnRule},
    {"character_set_connection", "utf8mb4", Variable::kOwnRule},
    {"character_set_database", "utf8mb4", Variable::kOwnRule},
    {"character_set_results", "utf8mb4", Variable::kOwnRule},
    {"character_set_server", "utf8mb4", Variable::kOwnRule},
    {"character_set_system", "utf8mb3", Variable::kOwnRule},
    {"collation_connection", "utf8mb4_bin"},
    {"collation_database", "utf8mb4_bin"},
    {"collation_server", "utf8mb4_bin"},
    {"default_storage_engine", "InnoDB"},
    {"div_precision_increment", "4", Variable::kFixed},
    {"explicit_defaults_for_timestamp", "ON", Variable::kFixed},
    {"foreign_key_checks", "OFF", Variable::kSwitch},
    {"group_concat_max_len", "4294967295"},
    {"gtid_executed", "", Variable::kFixed},
    {"gtid_mode", "OFF", Variable::kFixed},
    {"have_ssl", "YES", Variable::kFixed},
    {"hostname", "sextant", Variable::kFixed},
    {"identity", "0", Variable::kFixed},
    {"information_schema_stats_expiry", "0"},
    {"init_connect", ""},
    {"innodb_default_row_format", "dynamic"},
    {"innodb_file_per_table", "ON"},
    {"innodb_lock_wait_timeout", "10", Variable::kNumber},
    {"innodb_read_only", "OFF", Variable::kFixed},
    {"innodb_strict_mode", "ON"},
    {"interactive_timeout", "28800"},
    {"last_insert_id", "0", Variable::kFixed},
    {"lc_time_names", "en_US", Variable::kFixed},
    {"license", "Apache-2.0", Variable::kFixed},
    {"lock_wait_timeout", "10", Variable::kNumber},
    {"log_bin", "OFF", Variable::kFixed},
    {"lower_case_table_names", "2", Variable::kFixed},  // kept as typed, compared in any case
    {"max_allowed_packet", "33554432"},
    {"max_execution_time", "0", Variable::kOwnRule},  // in milliseconds
    {"max_join_size", "18446744073709551615"},
    {"max_statement_time", "0", Variable::kOwnRule},  // the same in seconds, as MariaDB has it
    {"net_buffer_length", "16384"},
    {"net_read_timeout", "30", Variable::kSeconds},
    {"net_write_timeout", "60", Variable::kSeconds},
    {"note_verbosity", ""},
    {"performance_schema", "OFF", Variable::kFixed},
    {"port", "0", Variable::kFixed},
    {"protocol_version", "10", Variable::kFixed},
    {"query_cache_size", "0"},
    {"query_cache_type", "OFF"},
    {"read_only", "OFF", Variable::kFixed},
    {"server_id", "1", Variable::kFixed},
    {"server_uuid", "", Variable::kFixed},
    {"socket", "", Variable::kFixed},
    {"sql_auto_is_null", "OFF", Variable::kFixed},
    {"sql_big_selects", "ON"},
    {"sql_log_bin", "ON", Variable::kOwnRule},
    {"sql_mode", "PIPES_AS_CONCAT", Variable::kOwnRule},  // "||" joins texts, as SQLite has it
    {"sql_notes", "ON"},
    {"sql_quote_show_create", "ON"},
    {"sql_require_primary_key", "OFF", Variable::kFixed},
    {"sql_safe_updates", "OFF", Variable::kSwitch},
    {"sql_select_limit", "18446744073709551615", Variable::kNumber},
    {"sql_warnings", "OFF"},
    {"super_read_only", "OFF", Variable::kFixed},
    {"system_time_zone", "UTC", Variable::kFixed},
    {"time_zone", "+00:00", Variable::kOwnRule},
    {"transaction_isolation", "SERIALIZABLE", Variable::kOwnRule},
    {"transaction_read_only", "OFF", Variable::kSwitch},
    {"tx_isolation", "SERIALIZABLE", Variable::kOwnRule},
    {"tx_read_only", "OFF", Variable::kSwitch},
    {"unique_checks", "ON"},
    {"version", kServerVersion, Variable::kFixed},
    {"version_comment", "Sextant", Variable::kFixed},
    {"version_compile_machine", "", Variable::kFixed},
    {"version_compile_os", "Linux", Variable::kFixed},
    {"wait_timeout", "28800", Variable::kSeconds},
    {"warning_count", "0", Variable::kFixed},
};

constexpr std::string_view kIsolationLevels[] = {"READ-UNCOMMITTED", "READ-COMMITTED",
                                                 "REPEATABLE-READ", "SERIALIZABLE"};
constexpr std::string_view kNamesOfUtc[] = {"+00:00", "+0:00",   "-00:00", "UTC",
                                            "GMT",    "ETC/UTC", "SYSTEM"};
// They would change how statements are read.
constexpr std::string_view kRefusedModes[] = {
    "ANSI",   "ANSI_QUOTES", "NO_BACKSLASH_ESCAPES", "HIGH_NOT_PRECEDENCE",
    "ORACLE", "MSSQL",       "EMPTY_STRING_IS_NULL", "PAD_CHAR_TO_FULL_LENGTH"};
// They would change the values that are stored.
constexpr std::string_view kModesOfValues[] = {"SIMULTANEOUS_ASSIGNMENT",
                                               "TIME_TRUNCATE_FRACTIONAL"};

template <size_t kSize>
bool IsAmong(std::string_view word, const std::string_view (&words)[kSize]) {
  return std::ranges::find(words, word) != std::end(words);
}

std::string LowerCase(std::string_view text) { return absl::AsciiStrToLower(std::string(text)); }

// A system variable with its scope.
struct Named {
  const Variable* variable = nullptr;
  std::string key;  // in Session::variables
  bool is_global = false;
};

std::string KeyOf(std::string_view name) {
  return name.starts_with("tx_") ? Text("transaction_", name.substr(3)) : std::string(name);
}

absl::StatusOr<Named> FindVariable(std::string_view typed) {
  const std::string lower = LowerCase(typed.substr(2));
  const size_t dot = lower.find('.');
  const std::string scope = lower.substr(0, dot + 1);
  const std::string name = lower.substr(scope.size());
  const bool is_global = scope == "global." || scope == "persist.";
  const bool is_next = scope == kNextScope && name.starts_with("transaction_");
  const auto* const variable = std::ranges::find(kVariables, name, &Variable::name);
  if (variable == std::end(kVariables) ||
      !(scope.empty() || scope == "session." || scope == "local." || is_global || is_next)) {
    return absl::NotFoundError(Text("Unknown system variable '", name, "'"));
  }
  return Named{variable, is_next ? lower : KeyOf(name), is_global};
}

std::string OnOrOff(bool is_on) { return is_on ? "ON" : "OFF"; }

// As SHOW VARIABLES has it.
std::string ShownValue(const Variable& variable, const Session& session) {
  const std::string_view name = variable.name;
  if (const auto set = session.variables.find(KeyOf(name)); set != session.variables.end()) {
    return variable.use == Variable::kSwitch ? OnOrOff(set->second == sql::Value(int64_t{1}))
                                             : sql::ToText(set->second);
  }
  const uint32_t limit_ms = session.max_execution_ms.value_or(session.default_max_execution_ms);
  if (name == "autocommit") return OnOrOff(session.is_autocommit);
  if (name == "foreign_key_checks") return OnOrOff(session.settings.foreign_keys);
  if (name.ends_with("_isolation") && session.settings.mysql_isolation) return "REPEATABLE-READ";
  if (name == "max_execution_time") return Text(limit_ms);
  if (name == "max_statement_time") return Text(limit_ms / 1000.0);
  if (name == "last_insert_id" || name == "identity") return Text(session.last_insert_id);
  if (name == "warning_count") return Text(session.warning_count);
  if (name.ends_with("read_only") && variable.use == Variable::kFixed) {
    return OnOrOff(session.is_on_reader);
  }
  if (const uint64_t volume = session.binlog_volume; volume != 0) {
    if (name == "log_bin") return "ON";
    if (name == "server_id") return Text(ServerId(volume));
    if (name == "server_uuid") {
      return FormatVolumeId(VolumeId(volume)).insert(12, "-").insert(8, "-") + "-0000-000000000000";
    }
  }
  if (session.settings.mysql_semantics) {
    if (name == "sql_mode") return Text(variable.value, ",STRICT_TRANS_TABLES");
    if (name.starts_with("collation_")) return "utf8mb4_general_ci";
  }
  return std::string(variable.value);
}

// No name or value has a character that needs an escape.
std::string AllVariables(const Session& session) {
  std::string json;
  for (const Variable& variable : kVariables) {
    json += Text(json.empty() ? "{\"" : ",\"", variable.name, "\":\"",
                 ShownValue(variable, session), "\"");
  }
  return json + "}";
}

std::optional<bool> AsSwitch(std::string_view value) {
  if (value == "1" || value == "ON" || value == "TRUE") return true;
  if (value == "0" || value == "OFF" || value == "FALSE") return false;
  return std::nullopt;
}

absl::Status WrongValue(std::string_view name, std::string_view expected, std::string_view value) {
  return absl::OutOfRangeError(Text(name, " is ", expected, ", not ", value));
}

absl::Status SetTimeLimit(std::string_view name, const std::string& value, Session* session) {
  const bool is_seconds = name == "max_statement_time";
  double number = 0;
  const double ms = absl::SimpleAtod(value, &number) ? number * (is_seconds ? 1000 : 1) : -1;
  if (std::isnan(ms) || ms < 0 || ms > UINT32_MAX) {
    return absl::OutOfRangeError(Text(name, " must be a number of ",
                                      is_seconds ? "seconds" : "milliseconds",
                                      ", from 0 (no limit) to 49 days, not ", value));
  }
  session->max_execution_ms = static_cast<uint32_t>(ms > 0 ? std::max(1.0, std::round(ms)) : 0);
  return absl::OkStatus();
}

absl::Status SetSqlMode(const std::string& value, Session* session,
                        std::vector<std::string>* warnings) {
  constexpr size_t kMaxModeBytes = 2048;
  if (value.size() > kMaxModeBytes ||
      value.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_, ") != std::string::npos) {
    return WrongValue("sql_mode", "a list of modes", value);
  }
  std::string modes = "PIPES_AS_CONCAT";
  for (const absl::string_view part : absl::StrSplit(value, absl::ByAnyChar(", "))) {
    const std::string_view mode = View(part);
    if (IsAmong(mode, kRefusedModes)) {
      return absl::UnimplementedError(
          Text("sql_mode ", mode,
               " is not supported: strings use single or double quotes, names use backticks, and "
               "backslash is the escape character"));
    }
    if (IsAmong(mode, kModesOfValues))
      return absl::UnimplementedError(Text("sql_mode ", mode, " is not supported: leave it out"));
    if (mode.empty() || Text(",", modes, ",").find(Text(",", mode, ",")) != std::string::npos) {
      continue;
    }
    modes += Text(",", mode);
  }
  session->variables["sql_mode"] = modes;
  if (!session->settings.mysql_semantics &&
      (session->Contains("sql_mode", "STRICT_") || session->Contains("sql_mode", "TRADITIONAL"))) {
    warnings->emplace_back(
        "a strict sql_mode has no effect, because mysql_semantics is off: run `sextant database "
        "set mysql_semantics=on`");
  }
  return absl::OkStatus();
}

absl::Status SetByOwnRule(const Named& named, const std::string& value, Session* session,
                          std::vector<std::string>* warnings) {
  const std::string_view name = named.variable->name;
  if (name.starts_with("max_")) return SetTimeLimit(name, value, session);
  if (name == "sql_mode") return SetSqlMode(value, session, warnings);
  if (name == "sql_log_bin") {  // dumps switch it off, and must load
    if (!AsSwitch(value).value_or(false)) {
      warnings->emplace_back("sql_log_bin has no effect: replicas get the changes of all sessions");
    }
    return absl::OkStatus();
  }
  if (name == "time_zone") {
    if (IsAmong(value, kNamesOfUtc)) return absl::OkStatus();
    return absl::UnimplementedError(
        Text("the time_zone ", value, " is not supported: NOW() is in UTC"));
  }
  if (name.starts_with("character_set_")) {
    if (value.starts_with("UTF8") || value == "BINARY" || value == "NULL") return absl::OkStatus();
    return absl::UnimplementedError(
        Text("character set ", value, " is not supported: text is always UTF-8 (utf8mb4)"));
  }
  if (!IsAmong(value, kIsolationLevels)) return WrongValue(name, "an isolation level", value);
  session->variables[named.key] = value;
  return absl::OkStatus();
}

// `value` is in upper case.
absl::Status SetSystemVariable(const Named& named, const std::string& value, Session* session,
                               std::vector<std::string>* warnings) {
  const std::string_view name = named.variable->name;
  const std::optional<bool> is_on = AsSwitch(value);
  double number = 0;
  switch (named.variable->use) {
    case Variable::kIgnored:
      break;
    case Variable::kFixed: {
      const std::string now = ShownValue(*named.variable, *session);
      if (value == Upper(now) || (is_on.has_value() && is_on == AsSwitch(now))) break;
      return absl::UnimplementedError(
          Text(name, " = ", value, " is not supported: it cannot be changed from ", now));
    }
    case Variable::kSwitch:
      if (!is_on.has_value()) return WrongValue(name, "0 or 1", value);
      if (name == "autocommit") {
        session->is_autocommit = *is_on;
      } else {
        session->variables[named.key] = int64_t{*is_on ? 1 : 0};
      }
      break;
    case Variable::kNumber:
      if (!absl::SimpleAtod(value, &number) || std::isnan(number) || number < 0) {
        return WrongValue(name, "a number from 0", value);
      }
      session->variables[named.key] = static_cast<int64_t>(std::min(number, 9e18));
      break;
    case Variable::kSeconds:
      if (!absl::SimpleAtod(value, &number) || std::isnan(number)) {
        return WrongValue(name, "a number of seconds", value);
      }
      session->variables[named.key] = static_cast<int64_t>(std::clamp(number, 1.0, 31'536'000.0));
      break;
    case Variable::kOwnRule:
      return SetByOwnRule(named, value, session, warnings);
  }
  return absl::OkStatus();
}

// A session of PlanetScale's API carries them in each request.
absl::Status SetUserVariable(std::string_view name, const sql::Value& value, Session* session) {
  constexpr size_t kMaxVariableBytes = 1 << 20;
  const std::string key = LowerCase(name);
  session->variables.erase(key);
  if (std::holds_alternative<std::monostate>(value)) return absl::OkStatus();
  session->variables[key] = value;
  if (session->variable_bytes() <= kMaxVariableBytes) return absl::OkStatus();
  session->variables.erase(key);
  return absl::ResourceExhaustedError(Text("the variables of a session are limited to ",
                                           kMaxVariableBytes, " bytes: set some to NULL"));
}

}  // namespace

std::optional<int64_t> Session::Number(std::string_view name) const {
  const auto found = variables.find(name);
  if (found == variables.end()) return std::nullopt;
  const auto* const number = std::get_if<int64_t>(&found->second);
  return number != nullptr ? std::optional(*number) : std::nullopt;
}

bool Session::Contains(std::string_view name, std::string_view text) const {
  const auto found = variables.find(name);
  if (found == variables.end()) return false;
  const auto* const value = std::get_if<std::string>(&found->second);
  return value != nullptr && value->find(text) != std::string::npos;
}

size_t Session::variable_bytes() const {
  constexpr size_t kEntryBytes = 256;
  size_t bytes = 0;
  for (const auto& [name, value] : variables) {
    bytes += kEntryBytes + name.size();
    if (const auto* text = std::get_if<std::string>(&value)) bytes += text->size();
    if (const auto* blob = std::get_if<sql::Blob>(&value)) bytes += blob->bytes.size();
  }
  return bytes;
}

absl::StatusOr<sql::Value> VariableValue(std::string_view name, const Session& session) {
  if (name == kAllVariables) return sql::Value(AllVariables(session));
  if (!name.starts_with("@@")) {
    const auto found = session.variables.find(LowerCase(name));
    return found != session.variables.end() ? found->second : sql::Value();
  }
  ASSIGN_OR_RETURN(const Named named, FindVariable(name));
  const Session defaults{.default_max_execution_ms = session.default_max_execution_ms,
                         .is_on_reader = session.is_on_reader,
                         .binlog_volume = session.binlog_volume,
                         .settings = session.settings};
  std::string value = ShownValue(*named.variable, named.is_global ? defaults : session);
  int64_t number = value == "ON" ? 1 : 0;
  const bool is_switch = (value == "ON" || value == "OFF") && named.key != "gtid_mode" &&
                         named.key != "query_cache_type";
  if (is_switch || absl::SimpleAtoi(value, &number)) return sql::Value(number);
  return sql::Value(std::move(value));
}

bool DependsOnSettings(std::string_view name) {
  if (name == kAllVariables) return true;
  if (!name.starts_with("@@")) return false;
  const absl::StatusOr<Named> named = FindVariable(name);
  return named.ok() &&
         (named->key == "foreign_key_checks" || named->key == "sql_mode" ||
          named->key.starts_with("collation_") || named->key == "transaction_isolation");
}

absl::Status SetVariable(std::string_view name, const std::optional<sql::Value>& value,
                         Session* session, std::vector<std::string>* warnings) {
  if (!name.starts_with("@@")) return SetUserVariable(name, value.value_or(sql::Value()), session);
  ASSIGN_OR_RETURN(const Named named, FindVariable(name));
  const bool is_time_limit =
      named.variable->use == Variable::kOwnRule && named.key.starts_with("max_");
  if (named.is_global) {
    return absl::UnimplementedError(
        is_time_limit ? "the limit of a node is set by its flag --sql-max-execution-ms"
                      : "SET GLOBAL is not supported: set the variable in each session");
  }
  if (value.has_value())
    return SetSystemVariable(named, Upper(sql::ToText(*value)), session, warnings);
  session->variables.erase(named.key);
  if (named.key == "autocommit") session->is_autocommit = true;
  if (is_time_limit) session->max_execution_ms.reset();
  return absl::OkStatus();
}

}  // namespace sextant::mysql

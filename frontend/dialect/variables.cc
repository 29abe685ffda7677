// See variables.h.
#include "frontend/dialect/variables.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "common/base/ids.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/dialect/catalog.h"
#include "frontend/dialect/mysql_lists.h"
#include "frontend/dialect/name_list.h"
#include "frontend/dialect/sql_mode.h"
#include "frontend/dialect/tokens.h"
#include "sql/collation/names.h"
#include "sql/request/value_bytes.h"

namespace sextant::mysql {
namespace {

struct Variable {
  enum Use : uint8_t {
    kIgnored,  // setting it could change no result
    kFixed,    // it may only be set to its value
    kWarned,   // another value is not obeyed, but programs would fail if it were refused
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
    {"binlog_row_value_options", "", Variable::kFixed},
    {"binlog_transaction_compression", "OFF", Variable::kFixed},
    {"character_set_client", "utf8mb4", Variable::kOwnRule},
    {"character_set_connection", "utf8mb4", Variable::kOwnRule},
    {"character_set_database", "utf8mb4", Variable::kOwnRule},
    {"character_set_results", "utf8mb4", Variable::kOwnRule},
    {"character_set_server", "utf8mb4", Variable::kOwnRule},
    {"character_set_system", "utf8mb3", Variable::kOwnRule},
    {"collation_connection", "utf8mb4_bin", Variable::kOwnRule},
    {"collation_database", "utf8mb4_bin"},
    {"collation_server", "utf8mb4_bin"},
    {"completion_type", "NO_CHAIN", Variable::kFixed},
    {"cte_max_recursion_depth", "4294967295", Variable::kOwnRule},
    {"default_storage_engine", "InnoDB"},
    {"default_table_encryption", "OFF", Variable::kFixed},
    {"default_week_format", "0", Variable::kFixed},
    {"div_precision_increment", "4", Variable::kFixed},
    {"error_count", "0", Variable::kFixed},
    {"event_scheduler", "DISABLED", Variable::kFixed},
    {"explicit_defaults_for_timestamp", "ON", Variable::kFixed},
    {"foreign_key_checks", "OFF", Variable::kSwitch},
    {"group_concat_max_len", "4294967295", Variable::kOwnRule},
    {"gtid_executed", "", Variable::kFixed},
    {"gtid_mode", "OFF", Variable::kFixed},
    {"gtid_purged", "", Variable::kFixed},
    {"have_geometry", "NO", Variable::kFixed},
    {"have_profiling", "NO", Variable::kFixed},
    {"have_query_cache", "NO", Variable::kFixed},
    {"identity", "0", Variable::kNumber},
    {"information_schema_stats_expiry", "0"},
    {"init_connect", "", Variable::kFixed},
    {"innodb_default_row_format", "dynamic", Variable::kFixed},
    {"innodb_lock_wait_timeout", "10", Variable::kNumber},
    {"innodb_read_only", "OFF", Variable::kFixed},
    {"innodb_stats_persistent", "OFF", Variable::kFixed},
    {"innodb_strict_mode", "ON"},
    {"innodb_version", "8.0.36", Variable::kFixed},
    {"interactive_timeout", "28800"},
    {"last_insert_id", "0", Variable::kNumber},
    {"lc_messages", "en_US", Variable::kWarned},
    {"lc_time_names", "en_US", Variable::kFixed},
    {"license", "Apache-2.0", Variable::kFixed},
    {"local_infile", "OFF", Variable::kFixed},
    {"lock_wait_timeout", "10", Variable::kNumber},
    {"log_bin", "OFF", Variable::kFixed},
    {"lower_case_table_names", "2", Variable::kFixed},  // kept as typed, compared in any case
    {"max_allowed_packet", "33554432", Variable::kFixed},
    {"max_execution_time", "0", Variable::kOwnRule},  // in milliseconds
    {"max_join_size", "18446744073709551615", Variable::kWarned},
    {"max_statement_time", "0", Variable::kOwnRule},  // the same in seconds, as MariaDB has it
    {"net_buffer_length", "16384", Variable::kFixed},
    {"net_read_timeout", "30", Variable::kSeconds},
    {"net_write_timeout", "60", Variable::kSeconds},
    {"note_verbosity", ""},
    {"performance_schema", "OFF", Variable::kFixed},
    {"profiling", "OFF", Variable::kFixed},
    {"protocol_version", "10", Variable::kFixed},
    {"query_cache_size", "0"},
    {"query_cache_type", "OFF"},
    {"read_only", "OFF", Variable::kFixed},
    {"resultset_metadata", "FULL", Variable::kFixed},
    {"server_id", "1", Variable::kFixed},
    {"server_uuid", "", Variable::kFixed},
    {"sql_auto_is_null", "OFF", Variable::kFixed},
    {"sql_big_selects", "ON", Variable::kFixed},
    {"sql_generate_invisible_primary_key", "OFF", Variable::kFixed},
    {"sql_log_bin", "ON", Variable::kOwnRule},
    {"sql_mode", "", Variable::kOwnRule},
    {"sql_notes", "ON"},
    {"sql_quote_show_create", "ON", Variable::kFixed},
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
    {"version_compile_os", "Linux", Variable::kFixed},
    {"wait_timeout", "28800", Variable::kSeconds},
    {"warning_count", "0", Variable::kFixed},
};

constexpr std::string_view kIsolationLevels[] = {"READ-UNCOMMITTED", "READ-COMMITTED",
                                                 "REPEATABLE-READ", "SERIALIZABLE"};
constexpr std::string_view kNamesOfUtc[] = {"+00:00", "+0:00",   "-00:00", "UTC",
                                            "GMT",    "ETC/UTC", "SYSTEM"};
// Variables without a value that may be set all the same. They tune or trace parts of MySQL that
// are not here, or concern statements and functions that are refused.
constexpr std::string_view kWithoutEffect =
    "big_tables,block_encryption_mode,bulk_insert_buffer_size,character_set_filesystem,"
    "connection_memory_chunk_size,default_tmp_storage_engine,end_markers_in_json,"
    "eq_range_index_dive_limit,generated_random_password_length,global_connection_memory_tracking,"
    "histogram_generation_max_mem_size,innodb_ddl_buffer_size,innodb_ddl_threads,"
    "innodb_ft_enable_stopword,innodb_ft_user_stopword_table,innodb_parallel_read_threads,"
    "innodb_tmpdir,internal_tmp_mem_storage_engine,join_buffer_size,keep_files_on_create,"
    "long_query_time,low_priority_updates,max_delayed_threads,max_heap_table_size,"
    "max_insert_delayed_threads,max_length_for_sort_data,max_points_in_geometry,max_seeks_for_key,"
    "max_sort_length,max_sp_recursion_depth,min_examined_row_limit,myisam_sort_buffer_size,"
    "myisam_stats_method,net_retry_count,old_alter_table,optimizer_max_subgraph_pairs,"
    "optimizer_prune_level,optimizer_search_depth,optimizer_switch,optimizer_trace_features,"
    "optimizer_trace_limit,optimizer_trace_max_mem_size,optimizer_trace_offset,preload_buffer_size,"
    "print_identified_with_as_hex,profiling_history_size,query_alloc_block_size,"
    "query_prealloc_size,range_alloc_block_size,range_optimizer_max_mem_size,read_buffer_size,"
    "read_rnd_buffer_size,secondary_engine_cost_threshold,select_into_buffer_size,"
    "select_into_disk_sync,select_into_disk_sync_delay,show_create_table_skip_secondary_engine,"
    "show_gipk_in_create_table_and_information_schema,show_old_temporals,sort_buffer_size,"
    "sql_buffer_result,sql_log_off,tmp_table_size,transaction_alloc_block_size,"
    "transaction_allow_batching,transaction_prealloc_size,updatable_views_with_limit,"
    "use_secondary_engine,windowing_use_high_precision,xa_detach_on_prepare";

template <size_t kSize>
bool IsAmong(std::string_view word, const std::string_view (&words)[kSize]) {
  return std::ranges::find(words, word) != std::end(words);
}

std::string LowerCase(std::string_view text) { return absl::AsciiStrToLower(std::string(text)); }

// A system variable with its scope.
struct Named {
  const Variable* variable = nullptr;  // null: MySQL has it, and its value is not known
  std::string key;                     // in Session::variables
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
  const bool is_known = variable != std::end(kVariables);
  if ((!is_known && !IsListed(kListedVariables, name)) ||
      !(scope.empty() || scope == "session." || scope == "local." || is_global || is_next)) {
    return absl::NotFoundError(Text("Unknown system variable '", name, "'"));
  }
  return Named{is_known ? variable : nullptr, is_next ? lower : KeyOf(name), is_global};
}

std::string OnOrOff(bool is_on) { return is_on ? "ON" : "OFF"; }

// Null: it is not set.
const std::string* OwnText(const Session& session, std::string_view name) {
  const auto set = session.variables.find(name);
  return set != session.variables.end() ? std::get_if<std::string>(&set->second) : nullptr;
}

std::string ShownIsolation(const Session& session) {
  using enum sql::Isolation;
  const sql::Isolation level = session.isolation.value_or(
      session.settings.mysql_isolation ? kRepeatableRead : kSerializable);
  return level == kReadCommitted    ? "READ-COMMITTED"
         : level == kRepeatableRead ? "REPEATABLE-READ"
                                    : "SERIALIZABLE";
}

// As SHOW VARIABLES has it.
std::string ShownValue(const Variable& variable, const Session& session) {
  const std::string_view name = variable.name;
  if (name == "sql_mode")
    return SqlModeInForce(OwnText(session, name), session.settings.mysql_semantics);
  if (KeyOf(name) == "transaction_isolation") return ShownIsolation(session);
  if (const auto set = session.variables.find(KeyOf(name)); set != session.variables.end()) {
    return variable.use == Variable::kSwitch ? OnOrOff(set->second == sql::Value(int64_t{1}))
                                             : sql::ToText(set->second);
  }
  const uint32_t limit_ms = session.max_execution_ms.value_or(session.default_max_execution_ms);
  if (name == "autocommit") return OnOrOff(session.is_autocommit);
  if (name == "foreign_key_checks") return OnOrOff(session.settings.foreign_keys);
  if (name == "max_execution_time") return Text(limit_ms);
  if (name == "max_statement_time") return Text(limit_ms / 1000.0);
  if (name == "last_insert_id" || name == "identity") return Text(session.last_insert_id);
  if (name == "warning_count") return Text(session.warning_count);
  if (name == "error_count") return Text(session.error_count);
  if (name == "collation_database" && session.settings.mysql_binary_collation) return "utf8mb4_bin";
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
  if (session.settings.mysql_semantics && name.starts_with("collation_"))
    return "utf8mb4_general_ci";
  return std::string(variable.value);
}

// No name or value has a character that needs an escape.
std::string AllVariables(const Session& session) {
  std::map<std::string_view, std::string> values;
  for (const std::string_view name : NamesOf(kListedVariables)) values[name] = "null";
  for (const Variable& variable : kVariables)
    values[variable.name] = Text("\"", ShownValue(variable, session), "\"");
  std::string json;
  for (const auto& [name, value] : values)
    json += Text(json.empty() ? "{\"" : ",\"", name, "\":", value);
  return json + "}";
}

std::string PrivilegeArray(auth::Role role) {
  return Text("[\"", absl::StrReplaceAll(Text(PrivilegesOf(role)), {{",", "\",\""}}), "\"]");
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
  ASSIGN_OR_RETURN(session->variables["sql_mode"], ReadSqlMode(value));
  if (!session->settings.mysql_semantics && session->Contains("sql_mode", "STRICT_")) {
    warnings->emplace_back(
        "a strict sql_mode has no effect, because mysql_semantics is off: run `sextant database "
        "set mysql_semantics=on`");
  }
  return absl::OkStatus();
}

absl::Status SetConcatLimit(std::string_view name, const std::string& value, Session* session) {
  double bytes = 0;
  if (!absl::SimpleAtod(value, &bytes) || std::isnan(bytes))
    return WrongValue(name, "a number of bytes", value);
  session->variables.erase(std::string(name));
  if (bytes < UINT32_MAX)
    session->variables[std::string(name)] = static_cast<int64_t>(std::max(bytes, 4.0));
  return absl::OkStatus();
}

// There is no such limit. Programs raise it to be rid of it, and only one that lowers it wants it.
absl::Status LiftRecursionLimit(std::string_view name, const std::string& value) {
  constexpr int kMysqlDefault = 1000;
  double depth = 0;
  if (!absl::SimpleAtod(value, &depth)) return WrongValue(name, "a number", value);
  if (depth >= kMysqlDefault) return absl::OkStatus();
  return absl::UnimplementedError(
      Text(name, " below ", kMysqlDefault, " is not supported: there is no such limit"));
}

// Drivers name a collation when they connect, and would stop at an error. Returns a warning.
std::string SetConnectionCollation(const Named& named, const std::string& value, Session* session) {
  const std::string wanted = sql::NormalMysqlName(value), nearest = sql::NearestMysqlName(wanted);
  session->variables.erase(named.key);
  if (!session->settings.mysql_semantics) {
    if (!wanted.ends_with("_ci")) return "";
    return "collation_connection has no effect, because mysql_semantics is off";
  }
  const sql::Collation collation = sql::CollationOfMysql(nearest);
  if (nearest.empty() || collation == sql::Collation::kNoCase) {
    return Text("collation_connection cannot be ", wanted, ", so ",
                ShownValue(*named.variable, *session), " is used");
  }
  session->variables[named.key] = std::string(sql::MysqlName(collation));
  return sql::SubstitutionWarning(wanted);
}

absl::Status SetByOwnRule(const Named& named, const std::string& value, Session* session,
                          std::vector<std::string>* warnings) {
  const std::string_view name = named.variable->name;
  if (name.starts_with("max_")) return SetTimeLimit(name, value, session);
  if (name == "sql_mode") return SetSqlMode(value, session, warnings);
  if (name == "group_concat_max_len") return SetConcatLimit(name, value, session);
  if (name == "cte_max_recursion_depth") return LiftRecursionLimit(name, value);
  if (name == "collation_connection") {
    std::string warning = SetConnectionCollation(named, value, session);
    if (!warning.empty()) warnings->push_back(std::move(warning));
    return absl::OkStatus();
  }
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
    case Variable::kFixed:
    case Variable::kWarned: {
      const std::string now = ShownValue(*named.variable, *session);
      if (value == Upper(now) || (is_on.has_value() && is_on == AsSwitch(now))) break;
      if (named.variable->use == Variable::kWarned) {
        warnings->push_back(Text(name, " has no effect: it stays ", now));
        break;
      }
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
      if (name == "last_insert_id" || name == "identity") {
        if (!absl::SimpleAtoi(value, &session->last_insert_id))
          return WrongValue(name, "an id", value);
        break;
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
  const std::string* const value = OwnText(*this, name);
  return value != nullptr && value->find(text) != std::string::npos;
}

size_t Session::variable_bytes() const {
  constexpr size_t kEntryBytes = 256;
  size_t bytes = 0;
  for (const auto& [name, value] : variables) {
    bytes += kEntryBytes + name.size() + sql::TextOrBlobOf(value).size();
  }
  return bytes;
}

uint32_t Session::modes() const {
  uint32_t bits = Number("sql_safe_updates") == 1 ? uint32_t{kSafeUpdates} : 0;
  if (const std::string* const own = OwnText(*this, "sql_mode")) bits |= BitsOfSqlMode(*own);
  if (const std::string* const name = OwnText(*this, "collation_connection"))
    bits |= BitOfLiterals(sql::CollationOfMysql(*name));
  return bits;
}

absl::StatusOr<sql::Value> VariableValue(std::string_view name, const Session& session) {
  if (name == kAllVariables) return sql::Value(AllVariables(session));
  if (name == kAllPrivileges) return sql::Value(PrivilegeArray(auth::Role::kAdmin));
  if (name == kOwnPrivileges) return sql::Value(PrivilegeArray(session.role));
  if (!name.starts_with("@@")) {
    const auto found = session.variables.find(LowerCase(name));
    return found != session.variables.end() ? found->second : sql::Value();
  }
  ASSIGN_OR_RETURN(const Named named, FindVariable(name));
  if (named.variable == nullptr) return sql::Value();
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
  const bool is_time_limit = named.key == "max_execution_time" || named.key == "max_statement_time";
  if (named.is_global) {
    return absl::UnimplementedError(
        is_time_limit ? "the limit of a node is set by its flag --sql-max-execution-ms"
                      : "SET GLOBAL is not supported: set the variable in each session");
  }
  if (named.variable == nullptr) {
    // NULL is what a program has saved, to put it back later.
    if (value.value_or(sql::Value()) == sql::Value() || IsListed(kWithoutEffect, named.key))
      return absl::OkStatus();
    return absl::UnimplementedError(Text("setting ", named.key, " is not supported: leave it out"));
  }
  if (named.key == "character_set_connection") session->variables.erase("collation_connection");
  if (value.has_value())
    return SetSystemVariable(named, Upper(sql::ToText(*value)), session, warnings);
  session->variables.erase(named.key);
  if (named.key == "autocommit") session->is_autocommit = true;
  if (is_time_limit) session->max_execution_ms.reset();
  return absl::OkStatus();
}

}  // namespace sextant::mysql

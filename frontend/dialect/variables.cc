// See variables.h.
#include "frontend/dialect/variables.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::mysql {
namespace {

struct Variable {
  std::string_view name, value;
};
constexpr Variable kVariables[] = {
    {"auto_increment_increment", "1"},
    {"auto_increment_offset", "1"},
    {"autocommit", ""},  // of the session
    {"character_set_client", "utf8mb4"},
    {"character_set_connection", "utf8mb4"},
    {"character_set_database", "utf8mb4"},
    {"character_set_results", "utf8mb4"},
    {"character_set_server", "utf8mb4"},
    {"character_set_system", "utf8mb3"},
    {"collation_connection", "utf8mb4_bin"},
    {"collation_database", "utf8mb4_bin"},
    {"collation_server", "utf8mb4_bin"},
    {"default_storage_engine", "Sextant"},
    {"foreign_key_checks", ""},  // of the session
    {"group_concat_max_len", "4294967295"},
    {"have_ssl", "YES"},
    {"hostname", "sextant"},
    {"init_connect", ""},
    {"innodb_lock_wait_timeout", "10"},
    {"interactive_timeout", "28800"},
    {"license", "Apache-2.0"},
    {"lock_wait_timeout", "10"},
    {"lower_case_table_names", "2"},  // kept as typed, compared in any case
    {"max_allowed_packet", "33554432"},
    {"max_execution_time", ""},  // of the session, in milliseconds
    {"max_statement_time", ""},  // the same in seconds, as MariaDB has it
    {"net_buffer_length", "16384"},
    {"net_read_timeout", "30"},
    {"net_write_timeout", "60"},
    {"performance_schema", "0"},
    {"port", "0"},
    {"protocol_version", "10"},
    {"query_cache_size", "0"},
    {"query_cache_type", "OFF"},
    {"sql_auto_is_null", "0"},
    {"sql_log_bin", "1"},
    // "||" joins texts, as SQLite has it.
    {"sql_mode", "PIPES_AS_CONCAT,STRICT_TRANS_TABLES"},
    {"sql_notes", "1"},
    {"sql_safe_updates", "0"},
    {"sql_select_limit", "18446744073709551615"},
    {"sql_warnings", "0"},
    {"system_time_zone", "UTC"},
    {"time_zone", "+00:00"},
    {"transaction_isolation", "SERIALIZABLE"},
    {"transaction_read_only", "0"},
    {"tx_isolation", "SERIALIZABLE"},
    {"tx_read_only", "0"},
    {"unique_checks", "1"},
    {"version", kServerVersion},
    {"version_comment", "Sextant"},
    {"version_compile_machine", ""},
    {"version_compile_os", "Linux"},
    {"wait_timeout", "28800"},
};

std::string ValueOf(const Variable& variable, const Session& session) {
  if (variable.name == "autocommit") return session.is_autocommit ? "1" : "0";
  if (variable.name == "foreign_key_checks") return session.has_foreign_keys ? "1" : "0";
  const uint32_t limit_ms = session.max_execution_ms.value_or(session.default_max_execution_ms);
  if (variable.name == "max_execution_time") return Text(limit_ms);
  if (variable.name == "max_statement_time") return Text(limit_ms / 1000.0);
  return std::string(variable.value);
}

// In lower case, without what says whose it is.
std::string PlainName(std::string_view name) {
  std::string upper = Upper(name);
  upper.erase(0, upper.find_first_not_of('@'));
  for (const std::string_view scope : {"SESSION.", "GLOBAL.", "LOCAL.", "PERSIST."}) {
    if (upper.starts_with(scope)) upper.erase(0, scope.size());
  }
  std::transform(upper.begin(), upper.end(), upper.begin(), [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  });
  return upper;
}

absl::Status Refused(const std::string& message) { return absl::UnimplementedError(message); }

absl::StatusOr<bool> Switch(const std::string& name, const std::string& value) {
  if (value == "1" || value == "ON" || value == "TRUE" || value == "DEFAULT") return true;
  if (value == "0" || value == "OFF" || value == "FALSE") return false;
  return absl::OutOfRangeError(Text(name, " is 0 or 1, not ", value));
}

bool IsUtf8Name(const std::string& value) {
  return value.starts_with("UTF8") || value == "BINARY" || value == "NULL" || value == "DEFAULT" ||
         value.starts_with("@");
}

absl::Status AssignTimeLimit(const std::string& name, const std::string& value,
                             Settings* settings) {
  if (value.starts_with("@")) return absl::OkStatus();  // as it was
  settings->sets_time_limit = true;
  settings->max_execution_ms = std::nullopt;
  if (value == "DEFAULT") return absl::OkStatus();
  const bool is_seconds = name == "max_statement_time";
  double number = 0;
  const double ms = absl::SimpleAtod(value, &number) ? number * (is_seconds ? 1000 : 1) : -1;
  if (!(ms >= 0 && ms <= UINT32_MAX)) {
    return absl::OutOfRangeError(Text(name, " must be a number of ",
                                      is_seconds ? "seconds" : "milliseconds",
                                      ", from 0 (no limit) to 49 days, not ", value));
  }
  settings->max_execution_ms = static_cast<uint32_t>(ms > 0 ? std::max(1.0, std::round(ms)) : 0);
  return absl::OkStatus();
}

// One assignment: `value` in upper case, all of it.
absl::Status Assign(const std::string& name, const std::string& value, Settings* settings) {
  if (name == "autocommit") {
    ASSIGN_OR_RETURN(settings->is_autocommit, Switch(name, value));
  } else if (name == "foreign_key_checks") {
    if (value.starts_with("@")) return absl::OkStatus();  // as it was
    ASSIGN_OR_RETURN(settings->has_foreign_keys, Switch(name, value));
  } else if (name == "sql_mode") {
    for (const char* mode : {"ANSI", "NO_BACKSLASH_ESCAPES"}) {
      if (value.find(mode) == std::string::npos) continue;
      return Refused(Text("sql_mode ", mode,
                          " is not supported: strings use single or double quotes, names use "
                          "backticks, and backslash is the escape character"));
    }
  } else if (name.starts_with("character_set_") || name == "names") {
    if (!IsUtf8Name(value)) {
      return Refused(
          Text("character set ", value, " is not supported: text is always UTF-8 (utf8mb4)"));
    }
  } else if (name == "time_zone") {
    const bool is_utc = value == "+00:00" || value == "UTC" || value == "SYSTEM" ||
                        value == "DEFAULT" || value.starts_with("@");
    if (!is_utc) return Refused(Text("time zone ", value, " is not supported: NOW() is in UTC"));
  } else if (name == "transaction_read_only" || name == "tx_read_only") {
    ASSIGN_OR_RETURN(const bool is_read_only, Switch(name, value));
    if (is_read_only) return Refused("use START TRANSACTION READ ONLY for each transaction");
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> VariableValue(std::string_view name, const Session& session) {
  if (!name.starts_with("@@")) {
    return Refused(Text("user-defined variables are not supported (", name,
                        "): keep the value in your program"));
  }
  const std::string plain = PlainName(name);
  for (const Variable& variable : kVariables) {
    if (variable.name == plain) return ValueOf(variable, session);
  }
  return absl::NotFoundError(Text("Unknown system variable '", plain, "'"));
}

std::string VariablesSql(const Session& session) {
  std::string rows;
  for (const Variable& variable : kVariables) {
    rows +=
        Text(rows.empty() ? "" : ",", "('", variable.name, "','", ValueOf(variable, session), "')");
  }
  return Text("SELECT column1 AS Variable_name, column2 AS Value FROM (VALUES", rows, ")");
}

absl::StatusOr<Settings> ReadSet(const Tokens& tokens, const Session& session) {
  Settings settings;
  size_t at = 1;
  const auto is = [&](std::string_view word) { return at < tokens.size() && tokens[at].Is(word); };
  while (at < tokens.size()) {
    bool is_global = is("GLOBAL");
    if (is("SESSION") || is_global || is("LOCAL")) ++at;
    if (at == tokens.size()) break;
    is_global |= Upper(tokens[at].text).starts_with("@@GLOBAL.");
    std::string name = PlainName(tokens[at].text);
    const bool is_own = tokens[at].kind == Token::kVariable && !tokens[at].text.starts_with("@@");
    const bool is_set = is("CHARACTER") || is("CHARSET");  // CHARACTER SET x
    const bool is_transaction = is("TRANSACTION");
    ++at;
    if (is("SET")) ++at;
    if (at < tokens.size() && (tokens[at].IsSymbol("=") || tokens[at].IsSymbol(":="))) ++at;
    std::string value;
    for (int depth = 0; at < tokens.size() && (depth > 0 || !tokens[at].IsSymbol(",")); ++at) {
      depth += tokens[at].IsSymbol("(") ? 1 : tokens[at].IsSymbol(")") ? -1 : 0;
      value += Text(value.empty() || !tokens[at].has_space ? "" : " ", Upper(tokens[at].text));
    }
    ++at;
    if (value.empty() && !is_transaction && name != "sql_mode" && name != "init_connect") {
      return absl::InvalidArgumentError("SET takes NAME = VALUE");
    }
    if (is_own) {  // dumps keep a setting in one, to restore it at their end
      if (value.starts_with("@@")) continue;
      return VariableValue(Text("@", name), session).status();
    }
    if (name == "password") return Refused("users are managed by `sextant user`");
    if (name == "max_execution_time" || name == "max_statement_time") {
      if (is_global)
        return Refused("the limit of a node is set by its flag --sql-max-execution-ms");
      RETURN_IF_ERROR(AssignTimeLimit(name, value, &settings));
    }
    if (is_set) name = "names";
    if (is_transaction) {  // every transaction is serializable
      if (value.find("READ ONLY") == std::string::npos) continue;
      return Refused("use START TRANSACTION READ ONLY for each transaction");
    }
    if (name != "names") RETURN_IF_ERROR(VariableValue(Text("@@", name), session).status());
    RETURN_IF_ERROR(Assign(name, value, &settings));
  }
  return settings;
}

}  // namespace sextant::mysql

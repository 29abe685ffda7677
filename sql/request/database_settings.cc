// See database_settings.h.
#include "sql/request/database_settings.h"

#include "absl/strings/match.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/text/lexer.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {
namespace {

absl::StatusOr<std::string_view> SettingNamed(std::string_view name) {
  std::string known;
  for (const SettingInfo& setting : kDatabaseSettings) {
    if (absl::EqualsIgnoreCase(std::string(name), std::string(setting.name))) return setting.name;
    known += Text(known.empty() ? "" : ", ", setting.name);
  }
  return absl::InvalidArgumentError(
      Text("there is no database setting \"", name, "\": the settings are ", known));
}

std::optional<bool> SwitchIn(const Token& token) {
  const Token word{.kind = Token::kWord, .text = token.Unquoted().text};
  if (word.text == "1" || word.IsAnyOf({"ON", "TRUE", "YES"})) return true;
  if (word.text == "0" || word.IsAnyOf({"OFF", "FALSE", "NO"})) return false;
  return std::nullopt;
}

}  // namespace

void SwitchOn(std::string_view name, DatabaseSettings* settings) {
  for (const SettingInfo& setting : kDatabaseSettings) {
    if (setting.name == name) settings->*setting.value = true;
  }
}

absl::StatusOr<SettingChanges> ParseSettingChanges(std::string_view text) {
  Lexer lexer(text);
  SettingChanges changes;
  do {
    ASSIGN_OR_RETURN(const std::string_view name, SettingNamed(lexer.Next().Unquoted().text));
    const std::optional<bool> is_on = lexer.Take("=") ? SwitchIn(lexer.Next()) : std::nullopt;
    const Token next = lexer.Peek();
    if (!is_on.has_value() || (next.kind != Token::kEnd && !next.IsAnyOf({",", ";"}))) {
      return absl::InvalidArgumentError(Text("write ", name, "=on or ", name, "=off"));
    }
    changes.emplace_back(name, *is_on);
  } while (lexer.Take(","));
  if (IsBlankSql(lexer.rest())) return changes;
  return absl::InvalidArgumentError("separate the settings by commas");
}

absl::StatusOr<SettingChanges> PresetChanges(std::string_view preset) {
  const Token name{.kind = Token::kWord, .text = preset};
  if (!name.IsAnyOf({"INNODB", "MYSQL", "LIBSQL"})) {
    return absl::InvalidArgumentError(
        Text("there is no preset \"", preset, "\": the presets are innodb, mysql and libsql"));
  }
  SettingChanges changes = {{"concurrent_transactions", true},
                            {"foreign_keys", true},
                            {"mysql_semantics", !name.Is("LIBSQL")}};
  if (name.Is("INNODB")) changes.emplace_back("mysql_isolation", true);
  if (!name.Is("LIBSQL")) changes.emplace_back(kAutoStatistics, true);
  return changes;
}

std::string AlterDatabaseSql(const SettingChanges& changes) {
  std::string list;
  for (const auto& [name, is_on] : changes) {
    list += Text(list.empty() ? "" : ", ", name, is_on ? " = on" : " = off");
  }
  return "ALTER DATABASE SET " + list;
}

std::optional<std::string_view> TakeAlterDatabase(std::string_view* sql) {
  Lexer lexer(*sql);
  if (!lexer.Take("ALTER") || !lexer.Take("DATABASE") || !lexer.Take("SET")) return std::nullopt;
  *sql = lexer.rest();
  return TakeStatement(sql);
}

}  // namespace sextant::sql

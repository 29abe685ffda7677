// The settings of a database. They are rows of a table in the database, so they are replicated,
// backed up and restored with it. Core.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace sextant::sql {

// The defaults are the behaviour of releases that have no settings.
struct DatabaseSettings {
  bool foreign_keys = false;             // sessions check foreign keys
  bool concurrent_transactions = false;  // a plain BEGIN is BEGIN CONCURRENT
  bool mysql_semantics = false;          // statements of MySQL's clients follow its strict mode
  bool mysql_isolation = false;          // their transactions have InnoDB's isolation levels
  bool mysql_binary_collation = false;   // their new tables are utf8mb4_bin by default
  bool auto_statistics = false;          // the writer renews the statistics of tables

  bool operator==(const DatabaseSettings&) const = default;
};

inline constexpr std::string_view kAutoStatistics = "auto_statistics";

struct SettingInfo {
  std::string_view name;
  bool DatabaseSettings::*value;
};
inline constexpr SettingInfo kDatabaseSettings[] = {
    {kAutoStatistics, &DatabaseSettings::auto_statistics},
    {"concurrent_transactions", &DatabaseSettings::concurrent_transactions},
    {"foreign_keys", &DatabaseSettings::foreign_keys},
    {"mysql_binary_collation", &DatabaseSettings::mysql_binary_collation},
    {"mysql_isolation", &DatabaseSettings::mysql_isolation},
    {"mysql_semantics", &DatabaseSettings::mysql_semantics},
};

// Schema tools skip the tables whose names begin with sqlite_, and SQLite refuses to drop them.
inline constexpr char kSettingsTable[] = "sqlite_sextant_settings";
inline constexpr char kHasSettingsTable[] =
    "SELECT count(*) FROM main.sqlite_schema WHERE name = 'sqlite_sextant_settings'";
inline constexpr char kSelectSettingsOn[] =
    "SELECT name FROM main.sqlite_sextant_settings WHERE value = 'on'";

// Ignores a name that this release does not know.
void SwitchOn(std::string_view name, DatabaseSettings* settings);

// Names from kDatabaseSettings, with their new values.
using SettingChanges = std::vector<std::pair<std::string_view, bool>>;

// Reads "name = on, name = off". INVALID_ARGUMENT names the settings or the values that there are.
absl::StatusOr<SettingChanges> ParseSettingChanges(std::string_view text);
// The settings that applications of MySQL or libSQL expect. INVALID_ARGUMENT: no such preset.
absl::StatusOr<SettingChanges> PresetChanges(std::string_view preset);

// The statement ALTER DATABASE SET name = value, ...
std::string AlterDatabaseSql(const SettingChanges& changes);
// Removes that statement from the front of `sql`, and returns the text after its SET.
std::optional<std::string_view> TakeAlterDatabase(std::string_view* sql);

}  // namespace sextant::sql

// See database_command.h.
#include "cli/command/database_command.h"

#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

struct DatabaseFlags {
  std::vector<std::string> assignments;
  std::string preset;
};

struct WantedSettings {
  sql::SettingChanges of_preset, named;
};

// Single settings come after the preset, and so override it.
absl::Status Alter(client::Session& session, WantedSettings wanted) {
  sql::SettingChanges& all = wanted.of_preset;
  all.insert(all.end(), wanted.named.begin(), wanted.named.end());
  return session.Execute(sql::AlterDatabaseSql(all)).status();
}

// The statement itself is valid, so a writer refuses only a name that it does not know. A preset
// then means what it meant in that writer's release.
absl::Status ChangeSettings(client::Session& session, WantedSettings wanted) {
  absl::Status status = Alter(session, wanted);
  if (absl::IsInvalidArgument(status) &&
      std::erase(wanted.of_preset, std::pair(sql::kAutoStatistics, true)) > 0) {
    status = Alter(session, wanted);
    if (status.ok()) {
      std::cerr << "note: the writer's release has no setting auto_statistics: turn it on after "
                   "the upgrade\n";
    }
  }
  if (!absl::IsInvalidArgument(status)) return status;
  return absl::FailedPreconditionError(
      Text("the writer runs a release without these settings: upgrade it first (", status.message(),
           ")"));
}

absl::StatusOr<WantedSettings> WantedBy(const DatabaseFlags& flags) {
  if (flags.preset.empty() && flags.assignments.empty())
    return absl::InvalidArgumentError("name a setting, as in foreign_keys=on, or give --preset");
  WantedSettings wanted;
  if (!flags.preset.empty()) {
    ASSIGN_OR_RETURN(wanted.of_preset, sql::PresetChanges(flags.preset));
  }
  if (!flags.assignments.empty()) {
    ASSIGN_OR_RETURN(wanted.named, sql::ParseSettingChanges(absl::StrJoin(flags.assignments, ",")));
  }
  return wanted;
}

absl::Status ChangeAndShow(const GlobalOptions& options,
                           const std::optional<WantedSettings>& changes) {
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  // A region that follows has no writer.
  const auto session = client::Client(endpoints).NewSession(
      {.preference = changes ? client::Preference::kWriter : client::Preference::kAny});
  if (changes.has_value()) RETURN_IF_ERROR(ChangeSettings(*session, *changes));
  ASSIGN_OR_RETURN(const sql::DatabaseSettings settings, ReadDatabaseSettings(*session));
  nlohmann::ordered_json json;
  for (const sql::SettingInfo& setting : sql::kDatabaseSettings) {
    const std::string name(setting.name);
    const bool is_on = settings.*setting.value;
    json["settings"][name] = is_on;
    if (!options.json()) std::cout << absl::StrFormat("%-25s%s\n", name, is_on ? "on" : "off");
  }
  if (options.json()) PrintJson(json);
  return absl::OkStatus();
}

absl::Status ShowDatabaseSettings(const GlobalOptions& options) {
  return ChangeAndShow(options, std::nullopt);
}

absl::Status SetSettings(const GlobalOptions& options, const DatabaseFlags& flags) {
  const absl::StatusOr<WantedSettings> changes = WantedBy(flags);
  if (!changes.ok()) return absl::InvalidArgumentError(changes.status().message());
  return ChangeAndShow(options, *changes);
}

}  // namespace

absl::StatusOr<sql::DatabaseSettings> ReadDatabaseSettings(client::Session& session) {
  sql::DatabaseSettings settings;
  ASSIGN_OR_RETURN(const client::Value tables, session.QueryOne(sql::kHasSettingsTable));
  if (tables == client::Value(int64_t{0})) return settings;
  ASSIGN_OR_RETURN(const client::Reply names, session.Execute(sql::kSelectSettingsOn));
  for (const client::Row& row : names.rows()) sql::SwitchOn(client::ToText(row[0]), &settings);
  return settings;
}

absl::Status ApplyPreset(const GlobalOptions& options, const std::string& preset) {
  ASSIGN_OR_RETURN(const sql::SettingChanges changes, sql::PresetChanges(preset));
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  return ChangeSettings(*client::Client(endpoints).NewSession(), {.of_preset = changes});
}

args::Option* AddPresetOption(args::Command* verb, std::string* preset) {
  return verb
      ->add_option("--preset", *preset,
                   "Gives the database the settings that applications written for MySQL or for "
                   "libSQL expect. innodb is mysql with InnoDB's isolation levels.")
      ->transform(args::IsMemberInAnyCase({"innodb", "mysql", "libsql"}));
}

void AddDatabaseCommands(args::Command* app, Cli* cli) {
  static DatabaseFlags flags;  // lives as long as the callbacks that read it
  args::Command* const noun =
      AddNoun(app, "database", "Creates, lists and drops databases, and changes their settings.");
  AddDatabaseVerbs(noun, cli);

  AddVerb(noun, cli, "show", "Shows the settings.", Target::kDatabase, ShowDatabaseSettings);

  args::Command* const set = AddVerb(
      noun, cli, "set", "Changes settings. Open connections use them from their next transaction.",
      Target::kDatabase, SetSettings, &flags);
  set->add_option("settings", flags.assignments, "Settings that `database show` lists.")
      ->type_name("NAME=on|off");
  AddPresetOption(set, &flags.preset);
}

}  // namespace sextant::cli

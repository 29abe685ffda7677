// `sextant database`: the settings of the database.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "client/session.h"
#include "common/args/command.h"
#include "sql/request/database_settings.h"

namespace sextant::cli {

void AddDatabaseCommands(args::Command* app, Cli* cli);
void AddDatabaseVerbs(args::Command* noun, Cli* cli);  // create, list, drop

// Adds --preset, whose value is checked when it is parsed.
args::Option* AddPresetOption(args::Command* verb, std::string* preset);
absl::Status ApplyPreset(const GlobalOptions& options, const std::string& preset);

absl::StatusOr<sql::DatabaseSettings> ReadDatabaseSettings(client::Session& session);

}  // namespace sextant::cli

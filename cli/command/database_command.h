// `sextant database`: the settings of the database.
#pragma once

#include <CLI/CLI.hpp>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "client/session.h"
#include "sql/request/database_settings.h"

namespace sextant::cli {

void AddDatabaseCommands(CLI::App* app, Cli* cli);
void AddDatabaseVerbs(CLI::App* noun, Cli* cli);  // create, list, drop

// Adds --preset, whose value is checked when it is parsed.
CLI::Option* AddPresetOption(CLI::App* verb, std::string* preset);
absl::Status ApplyPreset(const GlobalOptions& options, const std::string& preset);

absl::StatusOr<sql::DatabaseSettings> ReadDatabaseSettings(client::Session& session);

}  // namespace sextant::cli

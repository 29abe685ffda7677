// `sextant database`: the settings of the database.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "cli/command/context.h"
#include "common/args/command.h"

namespace sextant::cli {

void AddDatabaseCommands(args::Command* app, Cli* cli);
void AddDatabaseVerbs(args::Command* noun, Cli* cli);  // create, list, drop

// Adds --preset, whose value is checked when it is parsed.
args::Option* AddPresetOption(args::Command* verb, std::string* preset);
absl::Status ApplyPreset(const GlobalOptions& options, const std::string& preset);

}  // namespace sextant::cli

// `sextant database`: the settings of the database.
#pragma once

#include <string>

#include "cli/command/context.h"
#include "cli/operations/databases/database_changes.h"
#include "common/args/command.h"

namespace sextant::cli {

void AddDatabaseCommands(args::Command* app, Cli* cli);
void AddDatabaseVerbs(args::Command* noun, Cli* cli);  // create, list, drop

// Adds --preset, whose value is checked when it is parsed.
args::Option* AddPresetOption(args::Command* verb, std::string* preset);

}  // namespace sextant::cli

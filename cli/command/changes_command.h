// `sextant changes`: the database's row changes as JSON lines.
#pragma once

#include "cli/command/context.h"

namespace sextant::cli {

void AddChangesCommand(CLI::App* app, Cli* cli);

}  // namespace sextant::cli

// `sextant postgres`: PostgreSQL's WAL and base backups in a raw volume.
#pragma once

#include "cli/command/context.h"

namespace sextant::cli {

void AddPostgresCommands(CLI::App* app, Cli* cli);

}  // namespace sextant::cli

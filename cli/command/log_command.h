// `sextant log`: the record logs of a raw volume, for lines of text.
#pragma once

#include "cli/command/context.h"

namespace sextant::cli {

void AddLogCommands(CLI::App* app, Cli* cli);

}  // namespace sextant::cli

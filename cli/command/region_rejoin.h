// `sextant region rejoin`: makes a replaced region follow the primary region again.
#pragma once

#include "cli/command/context.h"

namespace sextant::cli {

void AddRejoinVerb(CLI::App* noun, Cli* cli);  // of `region`

}  // namespace sextant::cli

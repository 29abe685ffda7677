// `sextant cluster events`.
#pragma once

#include "cli/command/context.h"

namespace sextant::cli {

void AddEventsVerb(args::Command* noun, Cli* cli);

}  // namespace sextant::cli

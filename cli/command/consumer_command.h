// `sextant consumer ...`: for which consumers of the binlog the log is kept, and their lag.
#pragma once

#include "cli/command/context.h"

namespace sextant::cli {

void AddConsumerCommands(args::Command* app, Cli* cli);

}  // namespace sextant::cli

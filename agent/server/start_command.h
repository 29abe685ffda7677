// `sextant start`. It is parsed like a server's command line, so that each flag can also come from
// the environment and from a configuration file.
#pragma once

#include "common/rpc/flags.h"

namespace sextant::fleet {

// `argv` is that of `sextant`, whose first argument is "start". Returns the exit code.
int RunStartCommand(int argc, char** argv);

// Only for the help and the completion of `sextant`.
void DescribeStartCommand(args::Command* app);

}  // namespace sextant::fleet

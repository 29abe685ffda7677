// `sextant cluster status`: gathers a ClusterStatus and prints it.
#pragma once

#include "cli/command/context.h"

namespace sextant::cli {

struct StatusFlags {
  bool watch = false;
  int interval_ms = 1000;
};

void AddStatusVerb(args::Command* noun, Cli* cli, StatusFlags* flags);

}  // namespace sextant::cli

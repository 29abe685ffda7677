// Runs the project's binaries and other commands as a user would, and keeps what they print.
#pragma once

#include <string>

#include "tests/support/failover.h"

namespace sextant::testing {

struct CommandResult {
  int exit_code = 0;  // 128 + signal where a signal ended it
  std::string output;
  std::string errors;
};

// Runs `command` with /bin/sh, with no standard input, and waits for it.
CommandResult RunCommand(const std::string& command);

// Path of a program in build/bin, or in the folder that SEXTANT_BIN_DIR names.
std::string BinaryPath(const std::string& name);

// By `sextant cluster status`: every segment of the cluster in `directory` holds what is older than
// its log as pages only.
bool IsLogCollected(const std::string& directory);

}  // namespace sextant::testing

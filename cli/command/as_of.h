// --as-of: a moment of the past, as users write it.
#pragma once

#include <CLI/CLI.hpp>
#include <functional>

#include "backup/archive/restore_point.h"

namespace sextant::cli {

// An LSN, an RFC 3339 time, or a time before now: "-30s", "-1m30s". `help` ends with a full stop.
void AddAsOf(CLI::App* verb, const std::string& help,
             std::function<void(const backup::RestorePoint&)> take);

}  // namespace sextant::cli

// Points in time and long periods as values of flags.
#pragma once

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backup/archive/restore_point.h"
#include "common/args/command.h"

namespace sextant::cli {

// --as-of: an LSN, or a time as ParsePointInTime reads it. `help` ends with a full stop.
void AddAsOf(args::Command* verb, const std::string& help,
             std::function<void(const backup::RestorePoint&)> take, bool takes_lsn = true);

// "7d", "36h" or "1h30m", from `least` to ten years. Anything else is refused with an example.
absl::StatusOr<absl::Duration> ParsePeriod(const char* flag, const std::string& text,
                                           absl::Duration least = absl::Minutes(1));

}  // namespace sextant::cli

// Long periods of time as values of flags.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace sextant::cli {

// "7d", "36h" or "1h30m", from a minute to ten years. Anything else is refused with an example.
absl::StatusOr<absl::Duration> ParsePeriod(const char* flag, const std::string& text);

}  // namespace sextant::cli

// Counts, durations and causes as messages and status lines give them. Core.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/base/text.h"

namespace sextant {

// "1 group", "2 groups".
inline std::string Counted(uint64_t n, const char* one, const char* many) {
  return Text(n, " ", n == 1 ? one : many);
}

// "1m30s".
inline std::string WholeSeconds(absl::Duration time) {
  return absl::FormatDuration(absl::Trunc(time, absl::Seconds(1)));
}

// The error with "SUBJECT: " before its message, and without its payloads. OK stays OK.
inline absl::Status ErrorAbout(const std::string& subject, const absl::Status& status) {
  return status.ok() ? status : absl::Status(status.code(), Text(subject, ": ", status.message()));
}

}  // namespace sextant

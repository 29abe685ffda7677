// See moment_text.h.
#include "client/moment_text.h"

#include <string>

#include "absl/strings/numbers.h"
#include "common/base/text.h"

namespace sextant::client {

absl::StatusOr<Moment> ParseMoment(std::string_view text, absl::Time now) {
  const absl::string_view given(text.data(), text.size());
  uint64_t lsn = 0;  // SimpleAtoi leaves something in it where it fails: 2026 of a time
  if (absl::SimpleAtoi(given, &lsn) && lsn > 0) return Moment{.lsn = lsn};
  absl::Time time;
  absl::Duration ago;
  std::string error;
  if (text.starts_with("-") && absl::ParseDuration(given, &ago)) return Moment{.time = now + ago};
  if (absl::ParseTime(absl::RFC3339_full, given, &time, &error)) return Moment{.time = time};
  return absl::InvalidArgumentError(Text(
      "'", text,
      "' is not an LSN, a time such as 2026-11-22T13:45:00Z, or a relative time such as -30s"));
}

}  // namespace sextant::client

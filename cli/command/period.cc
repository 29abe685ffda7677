// See period.h.
#include "cli/command/period.h"

#include <cctype>

#include "absl/strings/numbers.h"
#include "common/base/text.h"

namespace sextant::cli {

absl::StatusOr<absl::Duration> ParsePeriod(const char* flag, const std::string& text) {
  std::string plain;
  for (const char c : text) {
    if (c != ' ') plain += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  double days = 0;
  absl::Duration period;
  const bool is_days =
      plain.ends_with('d') && absl::SimpleAtod(plain.substr(0, plain.size() - 1), &days);
  if (is_days) {
    period = days * absl::Hours(24);
  } else if (!absl::ParseDuration(plain, &period)) {
    return absl::InvalidArgumentError(
        Text(flag, " ", text, " is not a duration such as 7d, 36h or 90m"));
  }
  if (period >= absl::Minutes(1) && period <= absl::Hours(24 * 3660)) return period;
  return absl::InvalidArgumentError(Text(flag, " ", text, " is not between 1m and 3660d"));
}

}  // namespace sextant::cli

// See time_options.h.
#include "cli/command/time_options.h"

#include <string>
#include <utility>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "client/moment_text.h"
#include "common/base/format.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

backup::RestorePoint ParseAsOf(const std::string& text, bool takes_lsn) {
  const absl::StatusOr<client::Moment> moment = client::ParseMoment(text, absl::Now());
  if (!moment.ok()) {
    args::Reject("--as-of", std::string(View(moment.status().message())));
  }
  if (moment->lsn.has_value() && !takes_lsn) {
    args::Reject("--as-of", "each database has LSNs of its own: give a time");
  }
  if (moment->lsn.has_value()) return {.lsn = Lsn(*moment->lsn)};
  return {.time_us = absl::ToUnixMicros(*moment->time)};
}

}  // namespace

void AddAsOf(args::Command* verb, const std::string& help,
             std::function<void(const backup::RestorePoint&)> take, bool takes_lsn) {
  verb->add_option_function<std::string>(
          "--as-of",
          [take = std::move(take), takes_lsn](const std::string& text) {
            take(ParseAsOf(text, takes_lsn));
          },
          Text(help, takes_lsn ? " An LSN, a" : " A",
               " time (2026-11-22T13:45:00Z), or a time before now (-30s)."))
      ->type_name(takes_lsn ? "LSN|TIME" : "TIME");
}

absl::StatusOr<absl::Duration> ParsePeriod(const char* flag, const std::string& text,
                                           absl::Duration least) {
  const std::optional<absl::Duration> period = ParseDuration(text);
  if (!period.has_value()) {
    return absl::InvalidArgumentError(
        Text(flag, " ", text, " is not a duration such as 7d, 36h or 90m"));
  }
  if (*period >= least && *period <= absl::Hours(24 * 3660)) return *period;
  return absl::InvalidArgumentError(
      Text(flag, " ", text, " is not between ", absl::FormatDuration(least), " and 3660d"));
}

}  // namespace sextant::cli

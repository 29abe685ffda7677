// See as_of.h.
#include "cli/command/as_of.h"

#include <string>
#include <utility>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "client/moment_text.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

backup::RestorePoint ParseAsOf(const std::string& text) {
  const absl::StatusOr<client::Moment> moment = client::ParseMoment(text, absl::Now());
  if (!moment.ok()) {
    throw CLI::ValidationError("--as-of", std::string(View(moment.status().message())));
  }
  if (moment->lsn.has_value()) return {.lsn = Lsn(*moment->lsn)};
  return {.time_us = absl::ToUnixMicros(*moment->time)};
}

}  // namespace

void AddAsOf(CLI::App* verb, const std::string& help,
             std::function<void(const backup::RestorePoint&)> take) {
  verb->add_option_function<std::string>(
          "--as-of", [take = std::move(take)](const std::string& text) { take(ParseAsOf(text)); },
          help + " An LSN, a time (2026-11-22T13:45:00Z), or a time before now (-30s).")
      ->type_name("LSN|TIME");
}

}  // namespace sextant::cli

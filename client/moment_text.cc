// See moment_text.h.
#include "client/moment_text.h"

#include <string>

#include "absl/strings/numbers.h"
#include "common/base/format.h"
#include "common/base/status.h"

namespace sextant::client {

absl::StatusOr<Moment> ParseMoment(std::string_view text, absl::Time now) {
  const std::string given(text);
  uint64_t lsn = 0;  // SimpleAtoi leaves something in it where it fails: 2026 of a time
  if (absl::SimpleAtoi(given, &lsn) && lsn > 0) return Moment{.lsn = lsn};
  constexpr char kExpected[] =
      "an LSN, a time such as 2026-11-22T13:45:00Z, or a relative time such as -30s";
  ASSIGN_OR_RETURN(const absl::Time time, ParsePointInTime(given, now, kExpected));
  return Moment{.time = time};
}

}  // namespace sextant::client

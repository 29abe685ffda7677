// See restore_target.h.
#include "postgres/core/restore_target.h"

#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::postgres {

bool RestoreTarget::Excludes(const WalRecord& record) const {
  if (time.has_value()) return record.kind == WalRecord::kCommit && record.time > *time;
  return lsn.has_value() && record.start >= *lsn;
}

bool RestoreTarget::MayEndAfter(const WalRecord& record) const {
  return !time.has_value() || record.kind == WalRecord::kCommit;
}

absl::StatusOr<RestoreTarget> ParseAsOf(std::string_view text, absl::Time now) {
  if (const absl::StatusOr<WalLsn> lsn = ParseLsn(text); lsn.ok()) {
    return RestoreTarget{.lsn = *lsn};
  }
  constexpr char kExpected[] =
      "a valid time with an offset from UTC, such as '2026-11-22 13:45:00+01', a time before now, "
      "such as -30s, -1m or -1d, or a WAL position, such as 0/3000128";
  ASSIGN_OR_RETURN(const absl::Time time, ParsePointInTime(std::string(text), now, kExpected));
  if (time <= now) return RestoreTarget{.time = time};
  return absl::InvalidArgumentError(
      Text(UtcText(time, 6), " is in the future: it is now ", UtcText(now, 6)));
}

}  // namespace sextant::postgres

// See restore_target.h.
#include "postgres/core/restore_target.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "common/base/format.h"
#include "common/base/text.h"

namespace sextant::postgres {
namespace {

// A time without a zone is refused, because the server's zone may differ from the user's.
std::optional<absl::Time> ParseTimestamp(const std::string& text) {
  const std::string plain =
      absl::StrReplaceAll(absl::AsciiStrToUpper(text), {{"UTC", "Z"}, {"GMT", "Z"}, {"T", " "}});
  for (const char* const format : {"%Y-%m-%d %H:%M:%E*S %Ez", "%Y-%m-%d %H:%M %Ez"}) {
    absl::Time time;
    if (absl::ParseTime(format, plain, &time, nullptr)) return time;
  }
  return std::nullopt;
}

}  // namespace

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
  std::optional<absl::Time> time = ParseTimestamp(std::string(text));
  if (text.starts_with('-')) {
    if (const auto age = ParseDuration(std::string(text.substr(1)))) time = now - *age;
  }
  if (!time.has_value()) {
    return absl::InvalidArgumentError(
        Text("'", text,
             "' is not a valid time with an offset from UTC, such as '2026-11-22 "
             "13:45:00+01', a time before now, such as -30s, -1m or -1d, or a WAL position, such "
             "as 0/3000128"));
  }
  if (*time <= now) return RestoreTarget{.time = time};
  return absl::InvalidArgumentError(
      Text(UtcText(*time, 6), " is in the future: it is now ", UtcText(now, 6)));
}

}  // namespace sextant::postgres

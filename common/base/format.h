// Sizes and times as text. docs/reference/configuration.md has the grammar of times. Core.
#pragma once

#include <cmath>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "common/base/text.h"

namespace sextant {

// Rounds a size for people as the console does: "512 B", "1.5 KiB", "745 GiB". A size that a flag
// must read back needs FormatByteSize, which is exact.
inline std::string SizeText(uint64_t bytes) {
  constexpr const char* kUnits[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
  auto size = static_cast<double>(bytes);
  size_t unit = 0;
  for (; size >= 1024 && unit + 1 < std::size(kUnits); ++unit) size /= 1024;
  const double scale = size < 10 ? 100 : size < 100 ? 10 : 1;  // keeps three significant digits
  return Text(std::round(size * scale) / scale, " ", kUnits[unit]);
}

// Writes RFC 3339 in UTC, cut after `digits` decimals of the second: "2026-01-02T03:04:05.678Z".
inline std::string UtcText(absl::Time time, int digits = 0) {
  return absl::FormatTime(Text("%Y-%m-%dT%H:%M:%E", digits, "SZ"), time, absl::UTCTimeZone());
}

// Reads "1d12h" or "90m". A period is never negative, and one that overflows is infinite.
inline std::optional<absl::Duration> ParseDuration(std::string text) {
  absl::AsciiStrToLower(&text);
  std::erase(text, ' ');
  double days = 0;  // Abseil knows no days.
  if (const size_t unit = text.find('d'); unit != std::string::npos) {
    if (!absl::SimpleAtod(text.substr(0, unit), &days) || !(days >= 0)) return std::nullopt;
    text = unit + 1 < text.size() ? text.substr(unit + 1) : "0";
  }
  absl::Duration rest;
  if (!absl::ParseDuration(text, &rest)) return std::nullopt;
  const absl::Duration period = days * absl::Hours(24) + rest;
  return period >= absl::ZeroDuration() ? std::optional(period) : std::nullopt;
}

// What a period without a minus sign means where a point in time is expected.
enum class BarePeriod { kRefused, kBeforeNow, kAfterNow };

// Reads a timestamp, a date in UTC, or a period counted from `now`. An error says that the text is
// not `expected`. A time of day needs a zone, because a server's may differ from the user's.
inline absl::StatusOr<absl::Time> ParsePointInTime(const std::string& text, absl::Time now,
                                                   const char* expected,
                                                   BarePeriod bare = BarePeriod::kRefused) {
  const bool has_minus = text.starts_with('-');
  const std::optional<absl::Duration> period = ParseDuration(text.substr(has_minus ? 1 : 0));
  const std::string plain =
      absl::StrReplaceAll(absl::AsciiStrToUpper(text), {{"UTC", "Z"}, {"GMT", "Z"}, {"T", " "}});
  absl::Time time;
  const auto matches = [&](const char* format, absl::string_view input) {
    // Abseil would read "26-11-22" as a day of the year 26.
    return absl::StripLeadingAsciiWhitespace(input).find('-') >= 4 &&
           absl::ParseTime(format, input, &time, nullptr);
  };
  const auto is_timestamp = [&](absl::string_view input) {
    return matches("%Y-%m-%d %H:%M %Ez", input) || matches("%Y-%m-%d %H:%M:%E*S %Ez", input);
  };
  if (period.has_value() && (has_minus || bare != BarePeriod::kRefused)) {
    time = has_minus || bare == BarePeriod::kBeforeNow ? now - *period : now + *period;
  } else if (!matches("%Y-%m-%d", text) && !is_timestamp(plain)) {
    const char* const cause = is_timestamp(plain + "Z") ? ": add its zone, such as Z or +01" : "";
    return absl::InvalidArgumentError(Text("'", text, "' is not ", expected, cause));
  }
  // Messages hold microseconds in 64 bits. Abseil's words for infinity are not an overflow.
  const bool fits = absl::AbsDuration(time - absl::UnixEpoch()) < absl::Microseconds(INT64_MAX);
  if (fits || plain.find("INF") != std::string::npos) return time;
  return absl::InvalidArgumentError(Text("'", text, "' is too far from now: give ", expected));
}

}  // namespace sextant

// Sizes and points in time as text. Core.
#pragma once

#include <cmath>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>

#include "absl/strings/numbers.h"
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

// Reads "1d12h" or "90m". Abseil knows no days.
inline std::optional<absl::Duration> ParseDuration(std::string text) {
  double days = 0;
  if (const size_t unit = text.find('d'); unit != std::string::npos) {
    if (!absl::SimpleAtod(text.substr(0, unit), &days) || !(days >= 0)) return std::nullopt;
    text = unit + 1 < text.size() ? text.substr(unit + 1) : "0";
  }
  absl::Duration rest;
  if (!absl::ParseDuration(text, &rest)) return std::nullopt;
  return days * absl::Hours(24) + rest;
}

}  // namespace sextant

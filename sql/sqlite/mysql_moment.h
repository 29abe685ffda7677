// Moment: a value of MySQL's DATE, DATETIME or TIME, and its forms as text.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/civil_time.h"

namespace sextant::sql::mysql_functions {

inline constexpr int64_t kSecond = 1'000'000;
inline constexpr int64_t kMinute = 60 * kSecond;
inline constexpr int64_t kHour = 60 * kMinute;
inline constexpr int64_t kDay = 24 * kHour;

struct Moment {
  enum Kind { kDate, kDateTime, kTime };
  Kind kind = kDateTime;
  int64_t micros = 0;  // since the year 0 began; of a TIME: its length, which may be negative

  static Moment Of(absl::CivilDay day, int64_t time_of_day = 0, Kind kind = kDateTime);
  absl::CivilDay day() const;
  // Without the date, or without the sign.
  int64_t time() const;
  // With six digits of a second if they are not zero. Nullopt outside the years 0 to 9999.
  std::optional<std::string> ToText() const;
};

// 2026-01-02 03:04:05.6 with any punctuation, or 20260102030405. The time may be missing.
std::optional<Moment> ParseDate(std::string_view text);
// [-][days] 03:04:05.6 or 30405, or else a date with a time.
std::optional<Moment> ParseTime(std::string_view text);

// As DATE_FORMAT() and STR_TO_DATE() do.
std::string FormatMoment(Moment moment, std::string_view format);
std::optional<Moment> ParseFormatted(std::string_view text, std::string_view format);

struct Week {
  int64_t year, number;
};
// `mode`: as WEEK() takes it.
Week WeekOf(absl::CivilDay day, int64_t mode);
int DaysSinceMonday(absl::CivilDay day);

}  // namespace sextant::sql::mysql_functions

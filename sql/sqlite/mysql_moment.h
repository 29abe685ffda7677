// Moment: a value of MySQL's DATE, DATETIME or TIME, and its forms as text.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/civil_time.h"
#include "sql/schema/time_value.h"

namespace sextant::sql::mysql_functions {

inline constexpr int64_t kSecond = 1'000'000;
inline constexpr int64_t kMinute = 60 * kSecond;
inline constexpr int64_t kHour = 60 * kMinute;
inline constexpr int64_t kDay = 24 * kHour;

struct Moment {
  enum Kind { kDate, kDateTime, kTime };
  Kind kind = kDateTime;
  int64_t micros = 0;  // since the year 0 began; of a TIME: its length, which may be negative
  // As in 2026-00-00. `micros` then has the first month or day instead.
  bool lacks_month = false, lacks_day = false;

  static std::optional<Moment> Of(const std::optional<schema::TimeValue>& time);
  static Moment Of(absl::CivilDay day, int64_t time_of_day = 0, Kind kind = kDateTime);
  absl::CivilDay day() const;
  bool is_partial() const { return lacks_month || lacks_day; }
  // `date` is day(), which takes long to compute.
  int MonthOf(absl::CivilDay date) const { return lacks_month ? 0 : date.month(); }
  int DayOf(absl::CivilDay date) const { return lacks_day ? 0 : date.day(); }
  // Without the date, or without the sign.
  int64_t time() const;
  // With six digits of a second if they are not zero. Nullopt outside the years 0 to 9999.
  std::optional<std::string> ToText() const;
};

// As DATE_FORMAT() does. nullopt: the format needs a part that the moment lacks.
std::optional<std::string> FormatMoment(Moment moment, std::string_view format);
// As STR_TO_DATE() does. It takes what it reads off the text. `is_of_table`: as a table's
// definition does, which knows neither weeks nor zero parts.
std::optional<Moment> ParseFormatted(std::string_view* text, std::string_view format,
                                     bool is_of_table);

struct Week {
  int64_t year, number;
};
// `mode`: as WEEK() takes it.
Week WeekOf(absl::CivilDay day, int64_t mode);
int DaysSinceMonday(absl::CivilDay day);

}  // namespace sextant::sql::mysql_functions

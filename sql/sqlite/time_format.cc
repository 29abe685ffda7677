// See time_format.h.
#include "sql/sqlite/time_format.h"

#include "absl/time/civil_time.h"
#include "sql/sqlite/function_values.h"

namespace sextant::sql::functions {
namespace {

struct TimeFields {
  explicit TimeFields(int64_t julian_ms)
      : julian_ms(julian_ms),
        time(absl::CivilSecond(1970, 1, 1) + (julian_ms / 1000 - kUnixEpochJulianMs / 1000)),
        days_after_monday(static_cast<int>((julian_ms + kMsPerDay / 2) / kMsPerDay % 7)) {}

  int year() const { return static_cast<int>(time.year()); }
  int hour_of_twelve() const { return (time.hour() + 11) % 12 + 1; }
  int days_after_sunday() const { return (days_after_monday + 1) % 7; }
  // The days before the year's first beginning of a week are week 0.
  int week(int days_into_week) const { return (absl::GetYearDay(time) + 6 - days_into_week) / 7; }
  // In ISO 8601, a week belongs to the year of its Thursday.
  absl::CivilDay thursday() const { return absl::CivilDay(time) + (3 - days_after_monday); }

  int64_t julian_ms;
  absl::CivilSecond time;
  int days_after_monday;
};

bool AppendField(char letter, const TimeFields& at, bool has_subsec, sqlite3_str* to) {
  const auto print = [to](const char* format, auto... values) {
    sqlite3_str_appendf(to, format, values...);
    return true;
  };
  const absl::CivilSecond& time = at.time;
  const long long unix_seconds = time - absl::CivilSecond(1970, 1, 1);
  // clang-format off
  switch (letter) {
    case 'd': return print("%02d", time.day());
    case 'e': return print("%2d", time.day());
    case 'f': return print("%02d.%03d", time.second(), static_cast<int>(at.julian_ms % 1000));
    case 'F': return print("%04d-%02d-%02d", at.year(), time.month(), time.day());
    case 'G': return print("%04d", static_cast<int>(at.thursday().year()));
    case 'g': return print("%02d", static_cast<int>(at.thursday().year() % 100));
    case 'H': return print("%02d", time.hour());
    case 'I': return print("%02d", at.hour_of_twelve());
    case 'j': return print("%03d", absl::GetYearDay(time));
    case 'J': return print("%.16g", static_cast<double>(at.julian_ms) / kMsPerDay);
    case 'k': return print("%2d", time.hour());
    case 'l': return print("%2d", at.hour_of_twelve());
    case 'm': return print("%02d", time.month());
    case 'M': return print("%02d", time.minute());
    case 'p': return print("%s", time.hour() < 12 ? "AM" : "PM");
    case 'P': return print("%s", time.hour() < 12 ? "am" : "pm");
    case 'R': return print("%02d:%02d", time.hour(), time.minute());
    case 's': return has_subsec ? print("%.3f", (at.julian_ms - kUnixEpochJulianMs) / 1000.0)
                                : print("%lld", unix_seconds);
    case 'S': return print("%02d", time.second());
    case 'T': return print("%02d:%02d:%02d", time.hour(), time.minute(), time.second());
    case 'u': return print("%d", at.days_after_monday + 1);
    case 'U': return print("%02d", at.week(at.days_after_sunday()));
    case 'V': return print("%02d", (absl::GetYearDay(at.thursday()) - 1) / 7 + 1);
    case 'w': return print("%d", at.days_after_sunday());
    case 'W': return print("%02d", at.week(at.days_after_monday));
    case 'Y': return print("%04d", at.year());
    case '%': return print("%%");
    default: return false;
  }
  // clang-format on
}

}  // namespace

bool HasNewerLetter(std::string_view format) {
  constexpr std::string_view kNewer = "eFGgIklpPRTuUV";
  for (size_t at = 0; at + 1 < format.size(); ++at) {
    if (format[at] == '%' && kNewer.find(format[++at]) != std::string_view::npos) return true;
  }
  return false;
}

void AppendDate(int64_t julian_ms, sqlite3_str* to) {
  const TimeFields at(julian_ms);
  sqlite3_str_appendf(to, "%.4d-%02d-%02d", at.year(), at.time.month(), at.time.day());
}

bool AppendTime(std::string_view format, int64_t julian_ms, bool has_subsec, sqlite3_str* to) {
  const TimeFields fields(julian_ms);
  for (size_t at = 0; (at = format.find('%')) != std::string_view::npos;) {
    Append(format.substr(0, at), to);
    if (at + 1 == format.size()) return false;
    if (!AppendField(format[at + 1], fields, has_subsec, to)) return false;
    format.remove_prefix(at + 2);
  }
  Append(format, to);
  return true;
}

}  // namespace sextant::sql::functions

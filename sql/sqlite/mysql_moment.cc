// See mysql_moment.h.
#include "sql/sqlite/mysql_moment.h"

#include <algorithm>
#include <array>
#include <span>

#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "common/base/text.h"

namespace sextant::sql::mysql_functions {
namespace {

using schema::TakeCharacter;

constexpr absl::CivilDay kFirstDay(0, 1, 1);
constexpr int64_t kLongestTime = 839 * kHour - kSecond;
constexpr std::string_view kMonthNames[] = {"January",   "February", "March",    "April",
                                            "May",       "June",     "July",     "August",
                                            "September", "October",  "November", "December"};
constexpr std::string_view kDayNames[] = {"Monday", "Tuesday",  "Wednesday", "Thursday",
                                          "Friday", "Saturday", "Sunday"};

// Year, month, day, hour, minute, second, microsecond.
using Fields = std::array<int64_t, 7>;

// The other ways in which a format names a day.
struct DayFields {
  int64_t of_year = 0, week = -1, week_mode = 0, weeks_year = -1;
  int64_t weekday = 0;  // from 1, which is Monday
};

void SkipSpaces(std::string_view* text) {
  while (TakeCharacter(text, " ")) continue;
}

std::optional<Moment> FromFields(const Fields& fields, Moment::Kind kind) {
  const auto [year, month, day, hour, minute, second, micros] = fields;
  if (std::ranges::min(fields) < 0 || hour > 23 || minute > 59 || second > 59) return std::nullopt;
  const schema::TimeValue time{false,
                               year,
                               month,
                               day,
                               hour,
                               minute,
                               second,
                               micros,
                               0,
                               kind != Moment::kTime,
                               kind != Moment::kDate};
  const bool exists = time.has_zero_part() ? month <= 12 && day <= 31 : time.is_in_calendar();
  return exists ? Moment::Of(time) : std::nullopt;
}

absl::CivilDay FirstDayOfWeeks(int64_t year, int64_t mode) {
  const bool begins_on_monday = (mode & 1) != 0;
  const bool needs_four_days = begins_on_monday != ((mode & 4) != 0);
  const absl::CivilDay within(year, 1, needs_four_days ? 4 : 7);
  return within - (DaysSinceMonday(within) + (begins_on_monday ? 0 : 1)) % 7;
}

// The position of the name, from 1; -1 if none of them is there.
int64_t TakeName(std::string_view* text, std::span<const std::string_view> names, size_t letters) {
  for (size_t i = 0; i < names.size(); ++i) {
    const std::string_view name = names[i].substr(0, letters);
    if (!absl::EqualsIgnoreCase(Text(text->substr(0, name.size())), Text(name))) continue;
    text->remove_prefix(name.size());
    return static_cast<int64_t>(i) + 1;
  }
  return -1;
}

std::string Expanded(std::string_view format) {
  return absl::StrReplaceAll(Text(format),
                             {{"%%", "%%"}, {"%T", "%H:%i:%s"}, {"%r", "%h:%i:%s %p"}});
}

std::string FormatPart(Moment moment, char letter) {
  const absl::CivilDay day = moment.day();
  const int64_t time = moment.time(), hour = time / kHour;
  const auto padded = [](int64_t number, int width = 2) {
    return absl::StrFormat("%0*d", width, number);
  };
  const int last_digit = day.day() / 10 == 1 ? 0 : moment.DayOf(day) % 10;
  switch (letter) {
    case 'Y':
      return padded(day.year(), 4);
    case 'y':
      return padded(day.year() % 100);
    case 'm':
    case 'c':
      return padded(moment.MonthOf(day), letter == 'm' ? 2 : 1);
    case 'd':
    case 'e':
      return padded(moment.DayOf(day), letter == 'd' ? 2 : 1);
    case 'D':
      return Text(moment.DayOf(day), last_digit == 1   ? "st"
                                     : last_digit == 2 ? "nd"
                                     : last_digit == 3 ? "rd"
                                                       : "th");
    case 'j':
      return padded(absl::GetYearDay(day), 3);
    case 'M':
    case 'b':
      return Text(kMonthNames[day.month() - 1].substr(0, letter == 'b' ? 3 : 9));
    case 'W':
    case 'a':
      return Text(kDayNames[DaysSinceMonday(day)].substr(0, letter == 'a' ? 3 : 9));
    case 'w':
      return Text((DaysSinceMonday(day) + 1) % 7);
    case 'H':
    case 'k':
      return padded(hour, letter == 'H' ? 2 : 1);
    case 'h':
    case 'I':
    case 'l':
      return padded((hour + 11) % 12 + 1, letter == 'l' ? 1 : 2);
    case 'i':
      return padded(time / kMinute % 60);
    case 's':
    case 'S':
      return padded(time / kSecond % 60);
    case 'f':
      return padded(time % kSecond, 6);
    case 'p':
      return hour % 24 < 12 ? "AM" : "PM";
    case 'U':
    case 'u':
    case 'V':
    case 'v':
      return padded(
          WeekOf(day, static_cast<int64_t>(std::string_view("UuVv").find(letter))).number);
    case 'X':
    case 'x':
      return padded(WeekOf(day, letter == 'X' ? 2 : 3).year, 4);
    default:
      return {letter};
  }
}

// False if the text does not have that part.
bool TakePart(std::string_view* text, char letter, Fields* fields) {
  constexpr std::string_view kLetters[] = {"Yy", "mc", "deD", "HkhIl", "i", "sS"};
  constexpr std::string_view kHalves[] = {"AM", "PM"};
  for (size_t i = 0; i < std::size(kLetters); ++i) {
    if (kLetters[i].find(letter) == std::string_view::npos) continue;
    const size_t before = text->size();
    int64_t& field = (*fields)[i] = schema::TakeNumber(text, letter == 'Y' ? 4 : 2);
    if (field < 0) return false;
    if (i == 0 && before - text->size() <= 2) field = schema::FullYear(field);
    if (letter == 'h' || letter == 'I' || letter == 'l') field = field > 12 ? -1 : field % 12;
    if (letter == 'D') text->remove_prefix(std::min<size_t>(text->size(), 2));
    return true;
  }
  if (letter == 'f') (*fields)[6] = schema::TakeFraction(text);
  if (letter == 'M' || letter == 'b')
    (*fields)[1] = TakeName(text, kMonthNames, letter == 'b' ? 3 : 9);
  if (letter == 'p') (*fields)[3] += 12 * (TakeName(text, kHalves, 2) - 1);
  return letter == 'f' || letter == 'M' || letter == 'b' || letter == 'p' ||
         (letter == '%' && TakeCharacter(text, "%"));
}

// False if the letter names none of them, or the text does not have it.
bool TakeDayPart(std::string_view* text, char letter, DayFields* days) {
  if (const size_t mode = std::string_view("UuVv").find(letter); mode != std::string_view::npos) {
    days->week_mode = static_cast<int64_t>(mode);
    days->week = schema::TakeNumber(text, 2);
    return days->week >= (mode < 2 ? 0 : 1) && days->week <= 53;
  }
  if (letter == 'X' || letter == 'x') return (days->weeks_year = schema::TakeNumber(text, 4)) >= 0;
  if (letter == 'j') return (days->of_year = schema::TakeNumber(text, 3)) >= 0;
  if (letter == 'W' || letter == 'a')
    return (days->weekday = TakeName(text, kDayNames, letter == 'a' ? 3 : 9)) > 0;
  const int64_t since_sunday = letter == 'w' ? schema::TakeNumber(text, 1) : -1;
  days->weekday = since_sunday == 0 ? 7 : since_sunday;
  return since_sunday >= 0 && since_sunday < 7;
}

// False: %V and %v need the year of %X or %x, and the other weeks must not have it.
bool FindDay(const DayFields& days, Fields* fields) {
  absl::CivilDay day((*fields)[0], 1, days.of_year);
  if (days.week >= 0 && days.weekday > 0) {
    if ((days.week_mode >= 2) != (days.weeks_year >= 0)) return false;
    day = FirstDayOfWeeks(days.week_mode >= 2 ? days.weeks_year : (*fields)[0], days.week_mode) +
          (days.week - 1) * 7 + (days.weekday - days.week_mode % 2) % 7;
  } else if (days.of_year == 0) {
    return true;
  }
  std::ranges::copy(std::array<int64_t, 3>{day.year(), day.month(), day.day()}, fields->begin());
  return true;
}

}  // namespace

std::optional<Moment> Moment::Of(const std::optional<schema::TimeValue>& time) {
  if (!time.has_value()) return std::nullopt;
  const int64_t clock = time->ClockMicros();
  if (!time->names_date) return Moment{kTime, time->is_negative ? -clock : clock};
  const absl::CivilDay day(time->year, std::max<int64_t>(time->month, 1),
                           std::max<int64_t>(time->day, 1));
  Moment moment = Of(day, clock, time->names_clock ? kDateTime : kDate);
  moment.lacks_month = time->month == 0;
  moment.lacks_day = time->day == 0;
  return moment.micros >= 0 ? std::optional(moment) : std::nullopt;
}

Moment Moment::Of(absl::CivilDay day, int64_t time_of_day, Kind kind) {
  return {kind, (day - kFirstDay) * kDay + time_of_day};
}

absl::CivilDay Moment::day() const { return kind == kTime ? kFirstDay : kFirstDay + micros / kDay; }

int64_t Moment::time() const {
  return kind == kTime ? std::min(std::abs(micros), kLongestTime) : micros % kDay;
}

std::optional<std::string> Moment::ToText() const {
  if (kind != kTime && (micros < 0 || day().year() > 9999)) return std::nullopt;
  const absl::CivilDay date = day();
  std::string text =
      kind != kTime ? absl::StrFormat("%04d-%02d-%02d", date.year(), MonthOf(date), DayOf(date))
      : micros < 0  ? "-"
                    : "";
  if (kind == kDate) return text;
  absl::StrAppendFormat(&text, "%s%02d:%02d:%02d", kind == kTime ? "" : " ", time() / kHour,
                        time() / kMinute % 60, time() / kSecond % 60);
  if (time() % kSecond != 0) absl::StrAppendFormat(&text, ".%06d", time() % kSecond);
  return text;
}

std::optional<std::string> FormatMoment(Moment moment, std::string_view format) {
  const std::string letters = Expanded(format);
  const std::string_view lacking = moment.lacks_month ? "MbWaw" : "";
  std::string text = moment.micros < 0 ? "-" : "";
  for (size_t at = 0; at < letters.size(); ++at) {
    const bool is_part = letters[at] == '%' && at + 1 < letters.size();
    if (is_part && lacking.find(letters[at + 1]) != std::string_view::npos) return std::nullopt;
    text += is_part ? FormatPart(moment, letters[++at]) : letters.substr(at, 1);
  }
  return text;
}

std::optional<Moment> ParseFormatted(std::string_view* text, std::string_view format,
                                     bool is_of_table) {
  const std::string letters = Expanded(format);
  const std::string_view of_days = is_of_table ? "Wa" : "WawjUuVvXx";
  Fields fields{};
  DayFields days;
  bool has_date = false, has_time = false;
  for (size_t at = 0; at < letters.size(); ++at) {
    SkipSpaces(text);
    if (letters[at] != '%' || at + 1 == letters.size()) {
      if (letters[at] != ' ' && !text->empty() && !TakeCharacter(text, letters.substr(at, 1)))
        return std::nullopt;
      continue;
    }
    const char letter = letters[++at];
    (std::string_view("HkhIlisSfp").find(letter) != std::string_view::npos ? has_time : has_date) =
        true;
    const bool is_of_day = of_days.find(letter) != std::string_view::npos;
    if (!text->empty() &&
        !(is_of_day ? TakeDayPart(text, letter, &days) : TakePart(text, letter, &fields)))
      return std::nullopt;
  }
  SkipSpaces(text);
  if (!FindDay(days, &fields)) return std::nullopt;
  const std::optional<Moment> moment = FromFields(fields, !has_time  ? Moment::kDate
                                                          : has_date ? Moment::kDateTime
                                                                     : Moment::kTime);
  return is_of_table && moment.has_value() && moment->is_partial() ? std::nullopt : moment;
}

int DaysSinceMonday(absl::CivilDay day) { return static_cast<int>(absl::GetWeekday(day)); }

Week WeekOf(absl::CivilDay day, int64_t mode) {
  const bool has_no_week_zero = (mode & 2) != 0;
  const auto first_day_of = [mode](int64_t year) { return FirstDayOfWeeks(year, mode); };
  int64_t year = day.year();
  if (day < first_day_of(year) && !has_no_week_zero) return {year, 0};
  if (day < first_day_of(year)) {
    --year;
  } else if (has_no_week_zero && day >= first_day_of(year + 1)) {
    ++year;
  }
  return {year, (day - first_day_of(year)) / 7 + 1};
}

}  // namespace sextant::sql::mysql_functions

// See mysql_moment.h.
#include "sql/sqlite/mysql_moment.h"

#include <algorithm>
#include <array>
#include <span>

#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "common/base/text.h"
#include "sql/schema/time_value.h"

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

void SkipSpaces(std::string_view* text) {
  while (TakeCharacter(text, " ")) continue;
}

std::optional<Moment> FromFields(const Fields& fields, Moment::Kind kind) {
  const auto [year, month, day, hour, minute, second, micros] = fields;
  if (std::ranges::min(fields) < 0 || hour > 23 || minute > 59 || second > 59) return std::nullopt;
  const int64_t time = hour * kHour + minute * kMinute + second * kSecond + micros;
  if (kind == Moment::kTime) return Moment{kind, time};
  const absl::CivilDay date(year, month, day);
  return date.month() == month && date.day() == day ? std::optional(Moment::Of(date, time, kind))
                                                    : std::nullopt;
}

std::optional<Moment> MomentOf(const std::optional<schema::TimeValue>& time) {
  if (!time.has_value()) return std::nullopt;
  const int64_t clock = time->ClockMicros();
  if (!time->names_date) return Moment{Moment::kTime, time->is_negative ? -clock : clock};
  const Moment moment = Moment::Of(absl::CivilDay(time->year, time->month, time->day), clock,
                                   time->names_clock ? Moment::kDateTime : Moment::kDate);
  return moment.micros >= 0 ? std::optional(moment) : std::nullopt;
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
  const int last_digit = day.day() / 10 == 1 ? 0 : day.day() % 10;
  switch (letter) {
    case 'Y':
      return padded(day.year(), 4);
    case 'y':
      return padded(day.year() % 100);
    case 'm':
    case 'c':
      return padded(day.month(), letter == 'm' ? 2 : 1);
    case 'd':
    case 'e':
      return padded(day.day(), letter == 'd' ? 2 : 1);
    case 'D':
      return Text(day.day(), last_digit == 1   ? "st"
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
  if (letter == 'W' || letter == 'a') return TakeName(text, kDayNames, letter == 'a' ? 3 : 9) > 0;
  if (letter == 'p') (*fields)[3] += 12 * (TakeName(text, kHalves, 2) - 1);
  return letter == 'f' || letter == 'M' || letter == 'b' || letter == 'p' ||
         (letter == '%' && TakeCharacter(text, "%"));
}

}  // namespace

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
  std::string text = kind != kTime
                         ? absl::StrFormat("%04d-%02d-%02d", date.year(), date.month(), date.day())
                     : micros < 0 ? "-"
                                  : "";
  if (kind == kDate) return text;
  absl::StrAppendFormat(&text, "%s%02d:%02d:%02d", kind == kTime ? "" : " ", time() / kHour,
                        time() / kMinute % 60, time() / kSecond % 60);
  if (time() % kSecond != 0) absl::StrAppendFormat(&text, ".%06d", time() % kSecond);
  return text;
}

std::optional<Moment> ParseDate(std::string_view text) {
  return MomentOf(schema::ParseDateTime(text, schema::TimeSyntax::kLenient));
}

std::optional<Moment> ParseTime(std::string_view text) {
  return MomentOf(schema::ParseTime(text, schema::TimeSyntax::kLenient));
}

std::string FormatMoment(Moment moment, std::string_view format) {
  const std::string letters = Expanded(format);
  std::string text = moment.micros < 0 ? "-" : "";
  for (size_t at = 0; at < letters.size(); ++at) {
    const bool is_part = letters[at] == '%' && at + 1 < letters.size();
    text += is_part ? FormatPart(moment, letters[++at]) : letters.substr(at, 1);
  }
  return text;
}

std::optional<Moment> ParseFormatted(std::string_view text, std::string_view format) {
  const std::string letters = Expanded(format);
  Fields fields{};
  bool has_date = false, has_time = false;
  for (size_t at = 0; at < letters.size(); ++at) {
    SkipSpaces(&text);
    if (letters[at] != '%' || at + 1 == letters.size()) {
      if (letters[at] != ' ' && !text.empty() && !TakeCharacter(&text, letters.substr(at, 1)))
        return std::nullopt;
      continue;
    }
    const char letter = letters[++at];
    (std::string_view("HkhIlisSfp").find(letter) != std::string_view::npos ? has_time : has_date) =
        true;
    if (!text.empty() && !TakePart(&text, letter, &fields)) return std::nullopt;
  }
  return FromFields(fields, !has_time  ? Moment::kDate
                            : has_date ? Moment::kDateTime
                                       : Moment::kTime);
}

int DaysSinceMonday(absl::CivilDay day) { return static_cast<int>(absl::GetWeekday(day)); }

Week WeekOf(absl::CivilDay day, int64_t mode) {
  const bool begins_on_monday = (mode & 1) != 0, has_no_week_zero = (mode & 2) != 0;
  const bool needs_four_days = begins_on_monday != ((mode & 4) != 0);
  const auto first_day_of = [&](int64_t year) {
    const absl::CivilDay within(year, 1, needs_four_days ? 4 : 7);
    return within - (DaysSinceMonday(within) + (begins_on_monday ? 0 : 1)) % 7;
  };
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

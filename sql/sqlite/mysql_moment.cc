// See mysql_moment.h.
#include "sql/sqlite/mysql_moment.h"

#include <algorithm>
#include <array>
#include <span>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "common/base/text.h"

namespace sextant::sql::mysql_functions {
namespace {

constexpr absl::CivilDay kFirstDay(0, 1, 1);
constexpr int64_t kLongestTime = 839 * kHour - kSecond;
constexpr std::string_view kDigitCharacters = "0123456789";
constexpr std::string_view kMonthNames[] = {"January",   "February", "March",    "April",
                                            "May",       "June",     "July",     "August",
                                            "September", "October",  "November", "December"};
constexpr std::string_view kDayNames[] = {"Monday", "Tuesday",  "Wednesday", "Thursday",
                                          "Friday", "Saturday", "Sunday"};

// Year, month, day, hour, minute, second, microsecond.
using Fields = std::array<int64_t, 7>;

bool TakeCharacter(std::string_view* text, std::string_view choices) {
  const bool is_there = !text->empty() && choices.find(text->front()) != std::string_view::npos;
  if (is_there) text->remove_prefix(1);
  return is_there;
}

void SkipSpaces(std::string_view* text) {
  while (TakeCharacter(text, " ")) continue;
}

int64_t FullYear(int64_t two_digits) { return two_digits + (two_digits < 70 ? 2000 : 1900); }

std::optional<Moment> FromFields(const Fields& fields, Moment::Kind kind) {
  const auto [year, month, day, hour, minute, second, micros] = fields;
  if (std::ranges::min(fields) < 0 || hour > 23 || minute > 59 || second > 59) return std::nullopt;
  const int64_t time = hour * kHour + minute * kMinute + second * kSecond + micros;
  if (kind == Moment::kTime) return Moment{kind, time};
  const absl::CivilDay date(year, month, day);
  return date.month() == month && date.day() == day ? std::optional(Moment::Of(date, time, kind))
                                                    : std::nullopt;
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
    int64_t& field = (*fields)[i] = TakeNumber(text, letter == 'Y' ? 4 : 2);
    if (field < 0) return false;
    if (i == 0 && before - text->size() <= 2) field = FullYear(field);
    if (letter == 'h' || letter == 'I' || letter == 'l') field = field > 12 ? -1 : field % 12;
    if (letter == 'D') text->remove_prefix(std::min<size_t>(text->size(), 2));
    return true;
  }
  if (letter == 'f') (*fields)[6] = TakeFraction(text);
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

int64_t TakeNumber(std::string_view* text, size_t most) {
  int64_t number = -1;
  for (; most > 0 && !text->empty() && absl::ascii_isdigit(text->front());
       --most, text->remove_prefix(1)) {
    number = std::max<int64_t>(number, 0) * 10 + (text->front() - '0');
  }
  return number;
}

int64_t TakeFraction(std::string_view* text) {
  int64_t tenths = 0;  // of microseconds
  for (int i = 0; i < 7; ++i) tenths = tenths * 10 + std::max<int64_t>(TakeNumber(text, 1), 0);
  while (TakeCharacter(text, kDigitCharacters)) continue;
  return (tenths + 5) / 10;
}

std::optional<Moment> ParseDate(std::string_view text) {
  SkipSpaces(&text);
  const size_t run = std::min(text.find_first_not_of(kDigitCharacters), text.size());
  const bool is_packed = run >= 6, has_short_year = run <= 2 || run == 6 || run == 12;
  Fields fields{TakeNumber(&text, has_short_year ? 2 : 4)};
  if (fields[0] < 0) return std::nullopt;
  if (has_short_year) fields[0] = FullYear(fields[0]);
  size_t count = 1;
  for (; count < 6; ++count) {
    std::string_view rest = text;
    if (!is_packed && !TakeCharacter(&rest, count == 3 ? " T" : count < 3 ? "-/." : ":.")) break;
    const int64_t number = TakeNumber(&rest, 2);
    if (number < 0) break;
    fields[count] = number;
    text = rest;
  }
  if (count == 6 && TakeCharacter(&text, ".")) fields[6] = TakeFraction(&text);
  std::optional<Moment> moment = FromFields(fields, count > 3 ? Moment::kDateTime : Moment::kDate);
  if (const bool is_east = text.starts_with('+');
      moment.has_value() && count == 6 && TakeCharacter(&text, "+-")) {
    const std::optional<Moment> offset = ParseTime(text.substr(0, 5));
    if (offset.has_value() && offset->kind == Moment::kTime)
      moment->micros += is_east ? -offset->micros : offset->micros;
  }
  return moment.has_value() && moment->micros >= 0 ? moment : std::nullopt;
}

std::optional<Moment> ParseTime(std::string_view text) {
  SkipSpaces(&text);
  const size_t run = std::min(text.find_first_not_of(kDigitCharacters), text.size());
  if (run >= 12 || (run > 0 && run < text.size() && (text[run] == '-' || text[run] == '/')))
    return ParseDate(text);
  const bool is_negative = TakeCharacter(&text, "-");
  int64_t hours = TakeNumber(&text, 7), minutes = 0, seconds = 0;
  if (hours < 0) return std::nullopt;
  const bool has_days = text.size() > 1 && TakeCharacter(&text, " ");
  if (has_days) hours = hours * 24 + std::max<int64_t>(TakeNumber(&text, 2), 0);
  if (TakeCharacter(&text, ":")) {
    minutes = TakeNumber(&text, 2);
    if (TakeCharacter(&text, ":")) seconds = TakeNumber(&text, 2);
  } else if (!has_days) {
    seconds = hours % 100;
    minutes = hours / 100 % 100;
    hours /= 10'000;
  }
  if (minutes < 0 || minutes > 59 || seconds < 0 || seconds > 59) return std::nullopt;
  const int64_t fraction = TakeCharacter(&text, ".") ? TakeFraction(&text) : 0;
  const int64_t micros =
      std::min(hours * kHour + minutes * kMinute + seconds * kSecond + fraction, kLongestTime);
  return Moment{Moment::kTime, is_negative ? -micros : micros};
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

// See time_value.h.
#include "sql/schema/time_value.h"

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"
#include "absl/time/civil_time.h"

namespace sextant::schema {
namespace {

constexpr int64_t kMicrosInSecond = 1'000'000;
constexpr int64_t kMaxHours = 838;

enum Part : size_t { kYear, kMonth, kDay, kHour, kMinute, kSecond, kAllParts };

struct Separators {
  std::array<std::string_view, kAllParts> before;  // the choices for each part
  bool are_optional = false;
};
constexpr Separators kCanonicalSeparators = {{"", "-", "-", " ", ":", ":"}};
constexpr Separators kLenientSeparators = {{"", "-/.", "-/.", " T", ":.", ":."}};
constexpr Separators kNoSeparators = {{}, true};

size_t LeadingDigits(std::string_view text) {
  return std::ranges::find_if_not(text, absl::ascii_isdigit) - text.begin();
}

// Takes the parts from `first` on, as far as they are there. Returns the index behind the last.
size_t TakeParts(std::string_view* text, size_t first, size_t first_width,
                 const Separators& separators, TimeValue* time) {
  int64_t* const parts[] = {&time->year, &time->month,  &time->day,
                            &time->hour, &time->minute, &time->second};
  for (size_t at = first; at < kAllParts; ++at) {
    std::string_view rest = *text;
    if (at > first && !TakeCharacter(&rest, separators.before[at]) && !separators.are_optional)
      return at;
    const int64_t number = TakeNumber(&rest, at == first ? first_width : 2);
    if (number < 0) return at;
    *parts[at] = number;
    *text = rest;
  }
  return kAllParts;
}

void TakeDigitsOfSecond(std::string_view* text, size_t most, TimeValue* time) {
  const size_t count = std::min(most, LeadingDigits(*text));
  int64_t nanos = 0;
  for (size_t i = 0; i < 9; ++i) nanos = nanos * 10 + (i < count ? (*text)[i] - '0' : 0);
  time->microsecond = nanos / 1000;
  time->nanosecond = nanos % 1000;
  text->remove_prefix(count);
}

void TakePoint(std::string_view* text, TimeSyntax syntax, TimeValue* time) {
  const size_t most = syntax == TimeSyntax::kCanonical ? 6 : text->size();
  if (TakeCharacter(text, ".")) TakeDigitsOfSecond(text, most, time);
}

// The microseconds that the zone is ahead of UTC. nullopt: something else follows the time.
std::optional<int64_t> OffsetOf(std::string_view text, TimeSyntax syntax) {
  if (syntax == TimeSyntax::kCanonical) return text.empty() ? std::optional(0) : std::nullopt;
  const int sign = text.starts_with('+') ? 1 : -1;
  const bool has_sign = TakeCharacter(&text, "+-");
  const std::optional<TimeValue> zone = ParseTime(text.substr(0, has_sign ? 5 : 0), syntax);
  if (!zone.has_value() || zone->names_date) return 0;
  return (zone->is_negative ? -sign : sign) * zone->ClockMicros();
}

// Each of these takes a TIME without its sign and its fraction.
bool TakeCanonicalClock(std::string_view* text, TimeValue* time) {
  const size_t size = text->size(), width = text->find(':') == 3 ? 3 : 2;
  TakeParts(text, kHour, width, kCanonicalSeparators, time);
  return size - text->size() == width + 6;
}

bool TakeLenientClock(std::string_view* text, TimeValue* time) {
  int64_t& hour = time->hour = TakeNumber(text, 7);
  if (hour < 0) return false;
  const bool has_days = text->size() > 1 && TakeCharacter(text, " ");
  if (has_days) hour = hour * 24 + std::max<int64_t>(TakeNumber(text, 2), 0);
  if (TakeCharacter(text, ":")) {
    time->minute = TakeNumber(text, 2);
    if (TakeCharacter(text, ":")) time->second = TakeNumber(text, 2);
  } else if (!has_days) {
    time->second = hour % 100;
    time->minute = hour / 100 % 100;
    hour /= 10'000;
  }
  return time->minute >= 0 && time->second >= 0;
}

}  // namespace

bool TimeValue::is_in_calendar() const {
  const absl::CivilDay date(year, month, day);
  return date.month() == month && date.day() == day;
}

int64_t TimeValue::ClockMicros() const {
  return ((hour * 60 + minute) * 60 + second) * kMicrosInSecond + microsecond + nanosecond / 500;
}

bool TimeValue::Round(int64_t scale) {
  int64_t unit = 1000;
  for (int64_t i = std::max<int64_t>(scale, 0); i < 6; ++i) unit *= 10;
  const int64_t micros = (microsecond * 1000 + nanosecond + unit / 2) / unit * unit / 1000;
  microsecond = micros % kMicrosInSecond;
  nanosecond = 0;
  return micros == kMicrosInSecond;
}

void TimeValue::AddMicros(int64_t micros) {
  if (micros == 0) return;
  micros += microsecond;
  microsecond = (micros % kMicrosInSecond + kMicrosInSecond) % kMicrosInSecond;
  const absl::CivilSecond sum(year, month, day, hour, minute,
                              second + (micros - microsecond) / kMicrosInSecond);
  year = sum.year();
  month = sum.month();
  day = sum.day();
  hour = sum.hour();
  minute = sum.minute();
  second = sum.second();
}

std::string TimeValue::DateText() const {
  return absl::StrFormat("%04d-%02d-%02d", year, month, day);
}

std::string TimeValue::TimeText(size_t scale) const {
  std::string fraction = absl::StrFormat("%06d%03d", microsecond, nanosecond);
  fraction.resize(std::max(std::min<size_t>(scale, 6), fraction.find_last_not_of('0') + 1));
  const bool has_sign = is_negative && (has_time() || nanosecond > 0);
  return absl::StrFormat("%s%02d:%02d:%02d%s%s", has_sign ? "-" : "", hour, minute, second,
                         fraction.empty() ? "" : ".", fraction);
}

std::optional<TimeValue> ParseDateTime(std::string_view text, TimeSyntax syntax) {
  const bool is_canonical = syntax == TimeSyntax::kCanonical;
  while (!is_canonical && TakeCharacter(&text, " ")) continue;
  const size_t size = text.size(), digits = LeadingDigits(text);
  const bool has_short_year =
      !is_canonical && (digits == 2 || digits == 6 || digits == 12 || digits == 1);
  const Separators& separators = is_canonical  ? kCanonicalSeparators
                                 : digits >= 6 ? kNoSeparators
                                               : kLenientSeparators;
  TimeValue time{.names_date = true};
  const size_t end = TakeParts(&text, kYear, has_short_year ? 2 : 4, separators, &time);
  time.names_clock = end > kHour;
  if (end <= kDay || (is_canonical && size - text.size() != (time.names_clock ? 19 : 10)) ||
      (end < kAllParts && is_canonical && !text.empty())) {
    return std::nullopt;
  }
  if (end < kAllParts) text = {};
  TakePoint(&text, syntax, &time);
  const std::optional<int64_t> offset = OffsetOf(text, syntax);
  if (!offset.has_value() || time.month > 12 || time.day > 31 || time.hour > 23 ||
      time.minute > 59 || time.second > 59) {
    return std::nullopt;
  }
  if (is_canonical) return time;
  if (has_short_year) time.year = FullYear(time.year);
  if (!time.is_in_calendar()) return std::nullopt;
  time.AddMicros(-*offset);
  return time;
}

std::optional<TimeValue> ParseTime(std::string_view text, TimeSyntax syntax) {
  const bool is_lenient = syntax == TimeSyntax::kOfTables;
  while (is_lenient && TakeCharacter(&text, " ")) continue;
  const size_t digits = LeadingDigits(text);
  if (is_lenient && (digits >= 12 || (digits > 0 && text.find_first_of("-/") == digits)))
    return ParseDateTime(text, syntax);
  TimeValue time{.is_negative = TakeCharacter(&text, "-"), .names_clock = true};
  const bool has_clock =
      is_lenient ? TakeLenientClock(&text, &time) : TakeCanonicalClock(&text, &time);
  TakePoint(&text, syntax, &time);
  if (!has_clock || time.minute > 59 || time.second > 59) return std::nullopt;
  if (!is_lenient)
    return text.empty() && time.hour <= kMaxHours ? std::optional(time) : std::nullopt;
  const TimeValue longest{time.is_negative, 0, 0, 0, kMaxHours, 59, 59};
  return time.ClockMicros() > longest.ClockMicros() ? longest : time;
}

bool TakeCharacter(std::string_view* text, std::string_view choices) {
  const bool is_there = !text->empty() && choices.find(text->front()) != std::string_view::npos;
  if (is_there) text->remove_prefix(1);
  return is_there;
}

int64_t TakeNumber(std::string_view* text, size_t most) {
  const std::string_view digits = text->substr(0, LeadingDigits(text->substr(0, most)));
  int64_t number = digits.empty() ? -1 : 0;
  for (const char digit : digits) number = number * 10 + (digit - '0');
  text->remove_prefix(digits.size());
  return number;
}

int64_t TakeFraction(std::string_view* text) {
  TimeValue time;
  TakeDigitsOfSecond(text, text->size(), &time);
  return time.ClockMicros();
}

}  // namespace sextant::schema

// See time_scanner.h.
#include "sql/schema/time_scanner.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/strings/ascii.h"

namespace sextant::schema {
namespace {

constexpr size_t kDateFields = 3, kAllFields = 6;

bool HasDigitAt(std::string_view text, size_t at) {
  return at < text.size() && absl::ascii_isdigit(text[at]);
}

std::string_view WithoutBlanks(std::string_view text) {
  while (!text.empty() && absl::ascii_isspace(text.front())) text.remove_prefix(1);
  return text;
}

size_t CountDigits(std::string_view text) {
  return std::ranges::find_if_not(text, absl::ascii_isdigit) - text.begin();
}

// It stops growing far beyond the range of any field.
int64_t TakeField(std::string_view* text, size_t most = SIZE_MAX) {
  int64_t number = 0;
  for (; most > 0 && HasDigitAt(*text, 0); --most, text->remove_prefix(1))
    number = std::min<int64_t>(number * 10 + (text->front() - '0'), int64_t{1} << 40);
  return number;
}

// Only the seventh digit decides how the microseconds are rounded.
void TakeSecondsFraction(std::string_view* text, TimeValue* time) {
  if (!TakeCharacter(text, ".")) return;
  for (int i = 0; i < 6; ++i) time->microsecond = time->microsecond * 10 + TakeField(text, 1);
  time->nanosecond = 100 * TakeField(text, 1);
  TakeField(text);
}

// The minutes of +hh:mm, which must end the text.
std::optional<int64_t> ZoneMinutes(std::string_view text) {
  if (text.size() < 6 || !WithoutBlanks(text.substr(6)).empty()) return std::nullopt;
  const std::optional<TimeValue> zone = ParseTime(std::string(text.substr(1, 5)) + ":00");
  if (!zone.has_value()) return std::nullopt;
  const int64_t minutes = zone->hour * 60 + zone->minute;
  if (minutes > 14 * int64_t{60} || (minutes == 0 && text[0] == '-')) return std::nullopt;
  return text[0] == '-' ? -minutes : minutes;
}

struct DateFields {
  TimeValue time;
  size_t count = 0;  // 0: the text does not have the form of a date
  bool has_short_year = false, has_punctuation = false, has_blank = false;
};

// Any punctuation separates the fields. Without it, each has a fixed width.
DateFields TakeDateFields(std::string_view* text) {
  const auto is_of_run = [](char c) { return absl::ascii_isdigit(c) || c == 'T'; };
  const size_t run = std::ranges::find_if_not(*text, is_of_run) - text->begin();
  const bool is_packed = run == text->size() || (*text)[run] == '.';
  const size_t year_width = !is_packed                          ? CountDigits(*text)
                            : run == 4 || run == 8 || run >= 14 ? 4
                                                                : 2;
  DateFields fields{.has_short_year = year_width == 2};
  TimeValue& time = fields.time;
  int64_t* const values[] = {&time.year, &time.month,  &time.day,
                             &time.hour, &time.minute, &time.second};
  while (HasDigitAt(*text, 0)) {
    *values[fields.count] = TakeField(text, fields.count == 0 ? year_width
                                            : is_packed       ? 2
                                                              : SIZE_MAX);
    if (++fields.count == kAllFields) break;
    if (fields.count == kDateFields && TakeCharacter(text, "T")) continue;
    for (; !text->empty(); text->remove_prefix(1)) {
      const bool is_blank = absl::ascii_isspace(text->front());
      if (is_blank && fields.count != kDateFields) return {};
      if (!is_blank && !absl::ascii_ispunct(text->front())) break;
      (is_blank ? fields.has_blank : fields.has_punctuation) = true;
    }
  }
  return fields;
}

// `rest` follows the fields.
std::optional<ScannedTime> Completed(const DateFields& fields, std::string_view rest) {
  ScannedTime time{fields.time};
  time.names_date = true;
  time.names_clock = fields.count > kDateFields;
  if (fields.count == kAllFields) TakeSecondsFraction(&rest, &time);
  if (fields.has_short_year && !time.is_zero()) time.year = FullYear(time.year);
  if (fields.count < kDateFields || time.year > 9999 || time.month > 12 || time.day > 31 ||
      time.hour > 23 || time.minute > 59 || time.second > 59 ||
      (!time.has_zero_part() && !time.is_in_calendar())) {
    return std::nullopt;
  }
  if (fields.count == kAllFields && (rest.starts_with('+') || rest.starts_with('-'))) {
    const std::optional<int64_t> minutes = ZoneMinutes(rest);
    if (!minutes.has_value() || time.has_zero_part()) return std::nullopt;
    time.AddMicros(-*minutes * 60'000'000);
    return time;
  }
  time.is_cut = !WithoutBlanks(rest).empty();
  return time;
}

// [days] hh[:mm[:ss]], or hhmmss
void TakeClock(std::string_view* text, TimeValue* time) {
  const int64_t first = TakeField(text);
  const std::string_view behind = WithoutBlanks(*text);
  const bool has_days = behind.size() > 1 && behind.size() < text->size() && HasDigitAt(behind, 0);
  *text = behind;
  time->hour = has_days ? 24 * first + TakeField(text) : first;
  const auto take_colon = [text] { return HasDigitAt(*text, 1) && TakeCharacter(text, ":"); };
  if (take_colon()) {
    time->minute = TakeField(text);
    if (take_colon()) time->second = TakeField(text);
  } else if (!has_days) {
    time->hour = first / 10'000;
    time->minute = first / 100 % 100;
    time->second = first % 100;
  }
}

}  // namespace

std::optional<ScannedTime> ScanDateTime(std::string_view text, bool is_number) {
  std::string padded;
  if (is_number) {
    const size_t digits = CountDigits(text);
    const size_t width = digits <= 6 ? 6 : digits <= 8 ? 8 : digits <= 12 ? 12 : 14;
    std::string_view rest = text;
    const int64_t number = TakeField(&rest);
    if (digits == 0 || digits > width || (number > 0 && number <= 100)) return std::nullopt;
    // Only a number with a time of day keeps its fraction.
    text = padded.append(width - digits, '0').append(width < 12 ? text.substr(0, digits) : text);
  }
  text = WithoutBlanks(text);
  const DateFields fields = TakeDateFields(&text);
  return Completed(fields, text);
}

std::optional<ScannedTime> ScanTime(std::string_view text, bool is_number) {
  if (is_number && text.substr(0, text.find('.')).size() > 10) return ScanDateTime(text, true);
  text = WithoutBlanks(text);
  ScannedTime time{{.is_negative = TakeCharacter(&text, "-"), .names_clock = true}};
  if (std::string_view rest = text; text.size() >= 12 && !is_number) {
    const DateFields fields = TakeDateFields(&rest);
    if (fields.count > 0 && (fields.has_blank || !fields.has_punctuation))
      return Completed(fields, rest);
  }
  const size_t size = text.size();
  TakeClock(&text, &time);
  TakeSecondsFraction(&text, &time);
  const bool has_exponent = (text.starts_with('e') || text.starts_with('E')) &&
                            (HasDigitAt(text, 1) || HasDigitAt(text, 2));
  if (text.size() == size || has_exponent || time.minute > 59 || time.second > 59 ||
      time.hour > UINT32_MAX / 10'000) {
    return std::nullopt;
  }
  const TimeValue longest{time.is_negative, 0, 0, 0, 838, 59, 59};
  if (time.ClockMicros() > longest.ClockMicros())
    return is_number ? std::nullopt : std::optional(ScannedTime{longest, true});
  time.is_cut = !WithoutBlanks(text).empty();
  return time;
}

}  // namespace sextant::schema

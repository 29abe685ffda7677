// TimeValue: a value of MySQL's DATE, DATETIME or TIME, from text and to text. Core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace sextant::schema {

struct TimeValue {
  bool is_negative = false;  // only a TIME, whose hours may also exceed a day
  int64_t year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0, microsecond = 0;
  int64_t nanosecond = 0;                        // the three digits behind the microseconds
  bool names_date = false, names_clock = false;  // what its text had

  bool has_time() const { return hour + minute + second + microsecond > 0; }
  bool is_zero() const { return year + month + day == 0 && !has_time(); }
  bool has_zero_part() const { return month == 0 || day == 0; }
  bool is_in_calendar() const;
  // The time of day or the length of a TIME, without its sign, and rounded.
  int64_t ClockMicros() const;
  // Rounds the second to `scale` digits. True: the fraction became a whole second, which is lost.
  bool Round(int64_t scale);
  // Of a date.
  void AddMicros(int64_t micros);

  std::string DateText() const;
  // With at least `scale` digits of the second's fraction, and all that are not zero.
  std::string TimeText(size_t scale) const;
};

enum class TimeSyntax {
  // As a column holds it: YYYY-MM-DD[ hh:mm:ss[.ffffff]] or [-][h]hh:mm:ss[.ffffff]. The day need
  // not exist.
  kCanonical,
  // As the functions in a table's definition take it: whatever follows the value is ignored, and a
  // TIME is cut to its range. Indexes and rows hold their results, so this must never change.
  // Statements use time_scanner.h.
  kOfTables,
};

std::optional<TimeValue> ParseDateTime(std::string_view text,
                                       TimeSyntax syntax = TimeSyntax::kCanonical);
// Unless the syntax is kCanonical, the text may also be a date with a time.
std::optional<TimeValue> ParseTime(std::string_view text,
                                   TimeSyntax syntax = TimeSyntax::kCanonical);

// For parsers of other formats. Each takes what it names off the text.
bool TakeCharacter(std::string_view* text, std::string_view choices);
// Up to `most` digits. -1: there is none.
int64_t TakeNumber(std::string_view* text, size_t most);
// All digits, as rounded microseconds.
int64_t TakeFraction(std::string_view* text);

inline int64_t FullYear(int64_t two_digits) { return two_digits + (two_digits < 70 ? 2000 : 1900); }

}  // namespace sextant::schema

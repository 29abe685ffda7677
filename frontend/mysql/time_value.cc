// See time_value.h.
#include "frontend/mysql/time_value.h"

#include <algorithm>

#include "common/base/text.h"

namespace sextant::mysql {
namespace {

constexpr size_t kFractionDigits = 6;

std::string Padded(uint64_t number, size_t digits) {
  const std::string text = Text(number);
  return std::string(digits - std::min(digits, text.size()), '0') + text;
}

// Takes `prefix` and a number of so many digits, up to `most`, off the text.
bool TakePart(std::string_view* text, std::string_view prefix, size_t digits, uint64_t most,
              uint64_t* number) {
  if (!text->starts_with(prefix) || text->size() < prefix.size() + digits) return false;
  for (const char c : text->substr(prefix.size(), digits)) {
    if (c < '0' || c > '9') return false;
    *number = *number * 10 + (c - '0');
  }
  text->remove_prefix(prefix.size() + digits);
  return *number <= most;
}

// All that follows the hours.
bool ParseMinutes(std::string_view text, TimeValue* time) {
  if (!TakePart(&text, ":", 2, 59, &time->minute) || !TakePart(&text, ":", 2, 59, &time->second)) {
    return false;
  }
  if (text.empty()) return true;
  size_t digits = text.size() - 1;
  if (digits > kFractionDigits || !TakePart(&text, ".", digits, 999'999, &time->microsecond)) {
    return false;
  }
  for (; digits < kFractionDigits; ++digits) time->microsecond *= 10;
  return true;
}

void AppendClock(const TimeValue& time, std::string* out) {
  for (const uint64_t part : {time.hour % 24, time.minute, time.second})
    AppendInteger(part, 1, out);
  if (time.microsecond > 0) AppendInteger(time.microsecond, 4, out);
}

// What is left out at the end is zero.
void ReadClock(PacketReader* parts, TimeValue* time) {
  time->hour += parts->Integer(1);
  time->minute = parts->Integer(1);
  time->second = parts->Integer(1);
  time->microsecond = parts->Integer(4);
}

}  // namespace

std::string TimeValue::DateText() const {
  return Text(Padded(year, 4), "-", Padded(month, 2), "-", Padded(day, 2));
}

std::string TimeValue::TimeText(size_t scale) const {
  std::string fraction = Padded(microsecond, kFractionDigits);
  while (fraction.size() > scale && fraction.back() == '0') fraction.pop_back();
  return Text(is_negative ? "-" : "", Padded(hour, 2), ":", Padded(minute, 2), ":",
              Padded(second, 2), fraction.empty() ? "" : ".", fraction);
}

void TimeValue::AppendDateTime(std::string* out) const {
  if (year + month + day == 0 && !has_time()) return AppendInteger(0, 1, out);
  AppendInteger(microsecond > 0 ? 11 : has_time() ? 7 : 4, 1, out);
  AppendInteger(year, 2, out);
  AppendInteger(month, 1, out);
  AppendInteger(day, 1, out);
  if (has_time()) AppendClock(*this, out);
}

void TimeValue::AppendTime(std::string* out) const {
  AppendInteger(microsecond > 0 ? 12 : 8, 1, out);
  AppendInteger(is_negative ? 1 : 0, 1, out);
  AppendInteger(hour / 24, 4, out);
  AppendClock(*this, out);
}

std::optional<TimeValue> ParseDateTime(std::string_view text) {
  TimeValue time;
  const bool is_valid =
      TakePart(&text, "", 4, 9999, &time.year) && TakePart(&text, "-", 2, 12, &time.month) &&
      TakePart(&text, "-", 2, 31, &time.day) &&
      (text.empty() || (TakePart(&text, " ", 2, 23, &time.hour) && ParseMinutes(text, &time)));
  return is_valid ? std::optional(time) : std::nullopt;
}

std::optional<TimeValue> ParseTime(std::string_view text) {
  TimeValue time{.is_negative = text.starts_with('-')};
  if (time.is_negative) text.remove_prefix(1);
  const size_t digits = text.find(':') == 3 ? 3 : 2;
  const bool is_valid = TakePart(&text, "", digits, 838, &time.hour) && ParseMinutes(text, &time);
  return is_valid ? std::optional(time) : std::nullopt;
}

TimeValue ReadDateTime(PacketReader* packet) {
  PacketReader parts(packet->Bytes(packet->Integer(1)));
  TimeValue time{.year = parts.Integer(2), .month = parts.Integer(1), .day = parts.Integer(1)};
  ReadClock(&parts, &time);
  return time;
}

TimeValue ReadTime(PacketReader* packet) {
  PacketReader parts(packet->Bytes(packet->Integer(1)));
  TimeValue time{.is_negative = parts.Integer(1) != 0, .hour = 24 * parts.Integer(4)};
  ReadClock(&parts, &time);
  return time;
}

}  // namespace sextant::mysql

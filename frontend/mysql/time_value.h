// TimeValue: a date, a time or both, between SQLite's text and MySQL's binary form.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "frontend/mysql/wire.h"

namespace sextant::mysql {

struct TimeValue {
  bool is_negative = false;  // only a TIME, whose hours may also exceed a day
  uint64_t year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0, microsecond = 0;

  bool has_time() const { return hour + minute + second + microsecond > 0; }
  std::string DateText() const;
  // With at least `scale` digits of the second's fraction, and all that are not zero.
  std::string TimeText(size_t scale) const;
  void AppendDateTime(std::string* out) const;
  void AppendTime(std::string* out) const;
};

// YYYY-MM-DD[ hh:mm:ss[.ffffff]]
std::optional<TimeValue> ParseDateTime(std::string_view text);
// [-][h]hh:mm:ss[.ffffff]
std::optional<TimeValue> ParseTime(std::string_view text);

TimeValue ReadDateTime(PacketReader* packet);
TimeValue ReadTime(PacketReader* packet);

}  // namespace sextant::mysql

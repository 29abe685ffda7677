// See time_value.h.
#include "frontend/mysql/time_value.h"

#include <cstdint>

namespace sextant::mysql {
namespace {

void AppendClock(const TimeValue& time, std::string* out) {
  for (const int64_t part : {time.hour % 24, time.minute, time.second}) AppendInteger(part, 1, out);
  if (time.microsecond > 0) AppendInteger(time.microsecond, 4, out);
}

// What is left out at the end is zero.
int64_t ReadPart(PacketReader* parts, size_t bytes) {
  return static_cast<int64_t>(parts->Integer(bytes));
}

TimeValue WithClock(TimeValue time, PacketReader* parts) {
  time.hour += ReadPart(parts, 1);
  time.minute = ReadPart(parts, 1);
  time.second = ReadPart(parts, 1);
  time.microsecond = ReadPart(parts, 4);
  return time;
}

}  // namespace

void AppendDateTime(const TimeValue& time, std::string* out) {
  if (time.is_zero()) return AppendInteger(0, 1, out);
  AppendInteger(time.microsecond > 0 ? 11 : time.has_time() ? 7 : 4, 1, out);
  AppendInteger(time.year, 2, out);
  AppendInteger(time.month, 1, out);
  AppendInteger(time.day, 1, out);
  if (time.has_time()) AppendClock(time, out);
}

void AppendTime(const TimeValue& time, std::string* out) {
  AppendInteger(time.microsecond > 0 ? 12 : 8, 1, out);
  AppendInteger(time.is_negative ? 1 : 0, 1, out);
  AppendInteger(time.hour / 24, 4, out);
  AppendClock(time, out);
}

TimeValue ReadDateTime(PacketReader* packet) {
  PacketReader parts(packet->Bytes(packet->Integer(1)));
  return WithClock(
      {.year = ReadPart(&parts, 2), .month = ReadPart(&parts, 1), .day = ReadPart(&parts, 1)},
      &parts);
}

TimeValue ReadTime(PacketReader* packet) {
  PacketReader parts(packet->Bytes(packet->Integer(1)));
  return WithClock({.is_negative = parts.Integer(1) != 0, .hour = 24 * ReadPart(&parts, 4)},
                   &parts);
}

}  // namespace sextant::mysql

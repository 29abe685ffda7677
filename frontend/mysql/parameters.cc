// See parameters.h.
#include "frontend/mysql/parameters.h"

#include <bit>
#include <cmath>
#include <cstdio>
#include <limits>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"

namespace sextant::mysql {
namespace {

enum Type : uint8_t {
  kTiny = 1,
  kShort = 2,
  kLong = 3,
  kFloat = 4,
  kDoubleType = 5,
  kNullType = 6,
  kTimestamp = 7,
  kLongLong = 8,
  kInt24 = 9,
  kDate = 10,
  kTime = 11,
  kDateTime = 12,
  kYear = 13,
  kTinyBlob = 249,
  kBlobType = 252,
};
constexpr uint16_t kUnsigned = 0x8000;

template <typename... Numbers>
std::string Formatted(const char* format, Numbers... numbers) {
  char text[96];
  const int size = std::snprintf(text, sizeof text, format, numbers...);
  return {text, static_cast<size_t>(size)};
}

std::string Fraction(uint64_t microseconds) {
  return microseconds == 0 ? "" : Formatted(".%06u", static_cast<unsigned>(microseconds));
}

// What is left out at the end is zero.
std::string DateText(PacketReader* packet, bool has_time) {
  PacketReader parts(packet->Bytes(packet->Integer(1)));
  unsigned numbers[6] = {};
  for (int i = 0; i < 6 && !parts.AtEnd(); ++i) numbers[i] = parts.Integer(i == 0 ? 2 : 1);
  const std::string date = Formatted("%04u-%02u-%02u", numbers[0], numbers[1], numbers[2]);
  if (!has_time) return date;
  const std::string time = Formatted(" %02u:%02u:%02u", numbers[3], numbers[4], numbers[5]);
  return Text(date, time, parts.AtEnd() ? "" : Fraction(parts.Integer(4)));
}

std::string TimeText(PacketReader* packet) {
  PacketReader parts(packet->Bytes(packet->Integer(1)));
  if (parts.AtEnd()) return "00:00:00";
  const bool is_negative = parts.Integer(1) != 0;
  const uint64_t days = parts.Integer(4);
  const uint64_t hours = 24 * days + parts.Integer(1);
  const unsigned minutes = parts.Integer(1), seconds = parts.Integer(1);
  return Text(is_negative ? "-" : "", hours < 10 ? "0" : "", hours,
              Formatted(":%02u:%02u", minutes, seconds),
              parts.AtEnd() ? "" : Fraction(parts.Integer(4)));
}

template <typename Signed>
int64_t SignedOf(uint64_t value) {
  return static_cast<Signed>(value);
}

absl::StatusOr<sql::Value> IntegerOf(uint64_t value, size_t bytes, bool is_unsigned) {
  if (!is_unsigned) {
    return sql::Value(bytes == 1   ? SignedOf<int8_t>(value)
                      : bytes == 2 ? SignedOf<int16_t>(value)
                      : bytes == 4 ? SignedOf<int32_t>(value)
                                   : SignedOf<int64_t>(value));
  }
  if (value <= uint64_t{std::numeric_limits<int64_t>::max()}) return sql::Value(int64_t(value));
  return absl::InvalidArgumentError(
      Text("the number ", value, " is too large: integers have 63 bits and a sign"));
}

// Many drivers send bytes as they send text.
sql::Value BytesOf(std::string bytes, uint8_t type) {
  const bool is_blob = type >= kTinyBlob && type <= kBlobType;
  if (!is_blob && IsUtf8(bytes)) return bytes;
  return sql::Blob{std::move(bytes)};
}

// JavaScript's drivers send every number as a double: 5 must not become the text "5.0" in a column
// of texts.
sql::Value ExactNumber(double value) {
  constexpr double kExact = int64_t{1} << 53;
  const bool is_whole = std::abs(value) <= kExact && std::trunc(value) == value;
  if (!is_whole || (value == 0 && std::signbit(value))) return value;
  return static_cast<int64_t>(value);
}

absl::StatusOr<sql::Value> ReadValue(uint16_t type, PacketReader* packet) {
  const bool is_unsigned = (type & kUnsigned) != 0;
  switch (type & 0xff) {
    case kTiny:
      return IntegerOf(packet->Integer(1), 1, is_unsigned);
    case kShort:
    case kYear:
      return IntegerOf(packet->Integer(2), 2, is_unsigned);
    case kLong:
    case kInt24:
      return IntegerOf(packet->Integer(4), 4, is_unsigned);
    case kLongLong:
      return IntegerOf(packet->Integer(8), 8, is_unsigned);
    case kFloat:
      return ExactNumber(std::bit_cast<float>(static_cast<uint32_t>(packet->Integer(4))));
    case kDoubleType:
      return ExactNumber(std::bit_cast<double>(packet->Integer(8)));
    case kNullType:
      return sql::Value();
    case kDate:
      return sql::Value(DateText(packet, /*has_time=*/false));
    case kTimestamp:
    case kDateTime:
      return sql::Value(DateText(packet, /*has_time=*/true));
    case kTime:
      return sql::Value(TimeText(packet));
    default:
      return BytesOf(std::string(packet->Text()), type & 0xff);
  }
}

}  // namespace

absl::StatusOr<std::vector<sql::Value>> ReadParameters(size_t count, PacketReader* packet,
                                                       ParameterNotes* notes) {
  std::vector<sql::Value> values;
  if (count == 0) return values;
  const std::string_view nulls = packet->Bytes((count + 7) / 8);
  const bool has_types = packet->Integer(1) == 1;
  if (packet->is_short()) return absl::InvalidArgumentError("the packet is too short");
  if (has_types) {
    notes->types.clear();
    for (size_t i = 0; i < count && !packet->is_short(); ++i) {
      notes->types.push_back(packet->Integer(2));
    }
  }
  if (packet->is_short() || notes->types.size() != count) {
    return absl::InvalidArgumentError("the types of the parameters were not sent");
  }
  values.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    const auto sent = notes->long_data.find(i);
    if (sent != notes->long_data.end()) {
      values.push_back(BytesOf(std::move(sent->second), notes->types[i] & 0xff));
    } else if ((nulls[i / 8] >> (i % 8) & 1) != 0) {
      values.emplace_back();
    } else {
      ASSIGN_OR_RETURN(sql::Value value, ReadValue(notes->types[i], packet));
      values.push_back(std::move(value));
    }
  }
  notes->long_data.clear();
  if (packet->is_short()) return absl::InvalidArgumentError("the packet is too short");
  return values;
}

}  // namespace sextant::mysql

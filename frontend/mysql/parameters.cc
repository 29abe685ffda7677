// See parameters.h.
#include "frontend/mysql/parameters.h"

#include <bit>
#include <cmath>
#include <limits>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "frontend/mysql/field.h"
#include "frontend/mysql/time_value.h"

namespace sextant::mysql {
namespace {

constexpr uint16_t kUnsigned = 0x8000;

std::string ClockText(const TimeValue& time) { return time.TimeText(time.microsecond > 0 ? 6 : 0); }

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
sql::Value BytesOf(std::string bytes, FieldType type) {
  const bool is_blob = type >= FieldType::kTinyBlob && type <= FieldType::kBlob;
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
  switch (static_cast<FieldType>(type)) {
    case FieldType::kTiny:
      return IntegerOf(packet->Integer(1), 1, is_unsigned);
    case FieldType::kShort:
    case FieldType::kYear:
      return IntegerOf(packet->Integer(2), 2, is_unsigned);
    case FieldType::kLong:
    case FieldType::kInt24:
      return IntegerOf(packet->Integer(4), 4, is_unsigned);
    case FieldType::kLongLong:
      return IntegerOf(packet->Integer(8), 8, is_unsigned);
    case FieldType::kFloat:
      return ExactNumber(std::bit_cast<float>(static_cast<uint32_t>(packet->Integer(4))));
    case FieldType::kDouble:
      return ExactNumber(std::bit_cast<double>(packet->Integer(8)));
    case FieldType::kNull:
      return sql::Value();
    case FieldType::kDate:
      return sql::Value(ReadDateTime(packet).DateText());
    case FieldType::kTimestamp:
    case FieldType::kDateTime: {
      const TimeValue time = ReadDateTime(packet);
      return sql::Value(Text(time.DateText(), " ", ClockText(time)));
    }
    case FieldType::kTime:
      return sql::Value(ClockText(ReadTime(packet)));
    default:
      return BytesOf(std::string(packet->Text()), static_cast<FieldType>(type));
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
      values.push_back(BytesOf(std::move(sent->second), static_cast<FieldType>(notes->types[i])));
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

// See field.h.
#include "frontend/mysql/field.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>
#include <optional>
#include <unordered_map>

#include "common/base/text.h"
#include "frontend/mysql/time_value.h"
#include "frontend/mysql/wire.h"
#include "sql/schema/column_type.h"

namespace sextant::mysql {
namespace {

using schema::Family;

constexpr Field kAnyText{};
constexpr Field kAnyBlob{.type = FieldType::kBlob, .flags = Field::kBlobFlag | Field::kBinaryFlag};
constexpr Field kAnyInteger{
    .type = FieldType::kLongLong, .length = 21, .flags = Field::kBinaryFlag};
constexpr Field kAnyDouble{.type = FieldType::kDouble,
                           .length = 22,
                           .decimals = Field::kAnyDecimals,
                           .flags = Field::kBinaryFlag};
constexpr Field kAnyDecimal{.type = FieldType::kDecimal, .length = 67, .flags = Field::kBinaryFlag};
constexpr int kMaxScale = 30;

bool IsExactInDouble(int64_t value) {
  constexpr int64_t kMost = int64_t{1} << 53;
  return value <= kMost && value >= -kMost;
}

template <typename... Format>
std::string Digits(double value, Format... format) {
  char text[400];
  return {text, std::to_chars(std::begin(text), std::end(text), value, format...).ptr};
}

size_t FractionDigits(std::string_view number) {
  const size_t point = number.find('.');
  return point == std::string_view::npos ? 0 : number.size() - point - 1;
}

// MySQL writes 100000 and 1e15.
std::string DoubleText(double value) {
  if (std::isinf(value)) return value > 0 ? "1e999" : "-1e999";
  const double size = std::abs(value);
  if (size == 0 || (size >= 1e-15 && size < 1e15)) return Digits(value, std::chars_format::fixed);
  std::string text = Digits(value, std::chars_format::scientific);
  std::erase(text, '+');
  return text;
}

// Digits beyond the scale are kept, unless they are only the noise of binary arithmetic.
std::string DecimalText(const sql::Value& value, size_t scale) {
  const auto* const real = std::get_if<double>(&value);
  std::string text = real == nullptr ? Text(std::get<int64_t>(value))
                                     : Digits(*real + 0.0, std::chars_format::fixed);  // not -0
  if (real != nullptr && FractionDigits(text) > scale) {
    const std::string rounded = Digits(*real, std::chars_format::scientific, 14);
    std::string shorter = Digits(std::strtod(rounded.c_str(), nullptr), std::chars_format::fixed);
    if (FractionDigits(shorter) <= scale && std::abs(*real) < std::pow(10.0, 15.0 - scale)) {
      text = std::move(shorter);
    }
  }
  const size_t digits = FractionDigits(text);
  if (digits < scale) text.append(digits == 0 ? "." : "").append(scale - digits, '0');
  return text;
}

Field IntegerField(const schema::ColumnType& type) {
  struct Size {
    int64_t bytes;
    FieldType type;
    uint32_t digits;
  };
  constexpr Size kSizes[] = {{1, FieldType::kTiny, 3},
                             {2, FieldType::kShort, 5},
                             {3, FieldType::kInt24, 8},
                             {4, FieldType::kLong, 10},
                             {8, FieldType::kLongLong, 20}};
  const Size& size = *std::ranges::find(kSizes, type.bytes, &Size::bytes);
  const bool has_sign = !type.is_unsigned && type.bytes < 8;
  return {.type = size.type,
          .length = static_cast<uint32_t>(type.length.value_or(size.digits + (has_sign ? 1 : 0))),
          .flags = Field::kBinaryFlag};
}

Field ScaledField(FieldType type, int64_t length, int64_t scale) {
  const auto digits = static_cast<uint8_t>(std::clamp<int64_t>(scale, 0, kMaxScale));
  return {.type = type,
          .length = static_cast<uint32_t>(length + (digits > 0 ? 1 : 0)),
          .scale = digits,
          .decimals = digits,
          .flags = Field::kBinaryFlag};
}

Field StringField(FieldType type, int64_t characters, uint16_t flags) {
  const int64_t most = std::clamp<int64_t>(characters, 0, UINT32_MAX);
  const int64_t bytes = (flags & Field::kBinaryFlag) != 0 ? most : 4 * most;
  return {.type = type,
          .length = static_cast<uint32_t>(std::min<int64_t>(bytes, UINT32_MAX)),
          .flags = flags};
}

// nullopt: MySQL has no such type.
std::optional<Field> FieldOfType(const schema::ColumnType& type) {
  const int64_t length = std::clamp<int64_t>(type.length.value_or(0), 0, UINT32_MAX);
  const int64_t fraction = std::min<int64_t>(length, 6);
  const uint16_t binary = type.is_binary() ? Field::kBinaryFlag : 0;
  switch (type.family) {
    case Family::kInteger:
      return IntegerField(type);
    case Family::kDecimal:
      return ScaledField(FieldType::kDecimal,
                         (length > 0 ? length : 10) + (type.is_unsigned ? 0 : 1),
                         type.scale.value_or(0));
    case Family::kFloat:  // a FLOAT has all digits of a double here
      return kAnyDouble;
    case Family::kBit:
      return StringField(FieldType::kBit, std::clamp<int64_t>(length, 1, 64),
                         Field::kBinaryFlag | Field::kUnsignedFlag);
    case Family::kYear:
      return StringField(FieldType::kYear, 4, Field::kBinaryFlag | Field::kUnsignedFlag);
    case Family::kDate:
      return ScaledField(FieldType::kDate, 10, 0);
    case Family::kDateTime:
      return ScaledField(type.name == "timestamp" ? FieldType::kTimestamp : FieldType::kDateTime,
                         19 + fraction, fraction);
    case Family::kTime:
      return ScaledField(FieldType::kTime, 10 + fraction, fraction);
    case Family::kChar:
    case Family::kBinary:
      return StringField(type.name.starts_with("var") ? FieldType::kVarString : FieldType::kString,
                         length > 0 ? length : 0xffff, binary);
    case Family::kText:
    case Family::kBlob:
      return StringField(FieldType::kBlob, type.bytes, binary | Field::kBlobFlag);
    case Family::kEnum:
      return StringField(FieldType::kString, 255, Field::kEnumFlag);
    case Family::kSet:
      return StringField(FieldType::kString, 0xffff, Field::kSetFlag);
    case Family::kJson:
      return StringField(FieldType::kJson, UINT32_MAX, Field::kBlobFlag);
    case Family::kUuid:
      return StringField(FieldType::kString, 36, 0);
    case Family::kOther:
      break;
  }
  return std::nullopt;
}

// By SQLite's rules of affinity.
Field FieldOfAffinity(const std::string& name) {
  const auto has = [&name](const char* part) { return name.find(part) != std::string::npos; };
  if (has("int")) return kAnyInteger;
  if (has("blob")) return kAnyBlob;
  if (has("real") || has("floa") || has("doub")) return kAnyDouble;
  return has("dec") || has("num") ? kAnyDecimal : kAnyText;
}

Field FieldOfValues(size_t index, const std::vector<sql::Row>& rows, const Field& declared) {
  bool has_integer = false;
  bool has_large = false;
  bool has_real = false;
  bool has_text = false;
  for (const sql::Row& row : rows) {
    const sql::Value& value = row[index];
    if (std::holds_alternative<sql::Blob>(value)) return kAnyBlob;
    has_text |= std::holds_alternative<std::string>(value);
    has_real |= std::holds_alternative<double>(value);
    if (const auto* integer = std::get_if<int64_t>(&value)) {
      has_integer = true;
      has_large |= !IsExactInDouble(*integer);
    }
  }
  if (has_text) return kAnyText;
  if (!has_integer && !has_real) return declared;
  const bool is_numeric = declared.type == FieldType::kDecimal && !declared.is_declared;
  if (is_numeric || (has_real && has_large)) return kAnyDecimal;
  return has_real ? kAnyDouble : kAnyInteger;
}

bool FitsInteger(int64_t value, const Field& field) {
  if (field.type == FieldType::kYear) return value >= 0 && value <= 9999;
  const size_t bits = field.type == FieldType::kBit ? field.length : 8 * field.integer_bytes();
  if (field.is_unsigned())
    return value >= 0 ? bits == 64 || value >> bits == 0
                      : bits == 64 && field.type == FieldType::kBit;
  return value >> (bits - 1) == 0 || value >> (bits - 1) == -1;
}

std::optional<TimeValue> TimeOf(const sql::Value& value, FieldType type) {
  const auto* const text = std::get_if<std::string>(&value);
  if (text == nullptr) return std::nullopt;
  if (type == FieldType::kTime) return schema::ParseTime(*text);
  const std::optional<TimeValue> date = schema::ParseDateTime(*text);
  return type == FieldType::kDate && date.has_value() && date->has_time() ? std::nullopt : date;
}

bool IsTime(FieldType type) {
  return type == FieldType::kDate || type == FieldType::kDateTime ||
         type == FieldType::kTimestamp || type == FieldType::kTime;
}

}  // namespace

size_t Field::integer_bytes() const {
  switch (type) {
    case FieldType::kTiny:
      return 1;
    case FieldType::kShort:
    case FieldType::kYear:
      return 2;
    case FieldType::kInt24:
    case FieldType::kLong:
      return 4;
    default:
      return type == FieldType::kLongLong ? 8 : 0;
  }
}

// Every result asks for each of its columns, and a schema has few types.
Field DeclaredField(const std::string& declared_type) {
  constexpr size_t kMaxKnown = 256;
  constexpr size_t kMaxKnownBytes = 64;
  thread_local std::unordered_map<std::string, Field> known;
  if (const auto found = known.find(declared_type); found != known.end()) return found->second;
  const schema::ColumnType type = schema::ParseColumnType(declared_type);
  const std::optional<Field> declared = FieldOfType(type);
  Field field = declared.value_or(FieldOfAffinity(type.name));
  field.is_declared = declared.has_value();
  if (type.is_unsigned && field.is_declared) field.flags |= Field::kUnsignedFlag;
  if (known.size() == kMaxKnown) known.clear();
  if (declared_type.size() <= kMaxKnownBytes) known.emplace(declared_type, field);
  return field;
}

Field DeclaredField(const sql::Column& column) {
  Field field = DeclaredField(column.declared_type);
  if (column.is_not_null) field.flags |= Field::kNotNullFlag;
  if (column.is_primary_key) field.flags |= Field::kKeyFlag;
  if (column.is_auto_increment) field.flags |= Field::kCounterFlag;
  return field;
}

Field FieldOf(const sql::Column& column, size_t index, const std::vector<sql::Row>& first,
              LaterRows later) {
  Field field = DeclaredField(column);
  const auto fits = [&](const sql::Row& row) { return Fits(row[index], field, true); };
  if (!field.is_declared || !std::ranges::all_of(first, fits)) {
    field = FieldOfValues(index, first, field);
  }
  // Drivers read only as many digits as they are told.
  if (field.type == FieldType::kDecimal || (IsTime(field.type) && field.type != FieldType::kDate)) {
    for (const sql::Row& row : first) {
      if (std::holds_alternative<std::monostate>(row[index])) continue;
      const size_t digits =
          std::min<size_t>(FractionDigits(ValueText(row[index], field)), kMaxScale);
      field.decimals = std::max(field.decimals, static_cast<uint8_t>(digits));
    }
    if (later == LaterRows::kUnknown && field.type == FieldType::kDecimal && field.scale == 0) {
      field.decimals = kMaxScale;
    }
  }
  return field;
}

bool Fits(const sql::Value& value, const Field& field, bool is_binary) {
  if (std::holds_alternative<std::monostate>(value)) return true;
  const auto* const integer = std::get_if<int64_t>(&value);
  const auto* const real = std::get_if<double>(&value);
  const bool is_blob = std::holds_alternative<sql::Blob>(value);
  if (IsTime(field.type)) return TimeOf(value, field.type).has_value();
  if (field.integer_bytes() > 0) {
    return integer != nullptr && (!is_binary || FitsInteger(*integer, field));
  }
  switch (field.type) {
    case FieldType::kBit:
      return is_blob || (integer != nullptr && FitsInteger(*integer, field));
    case FieldType::kDouble:
      return real != nullptr || (integer != nullptr && IsExactInDouble(*integer));
    case FieldType::kDecimal:
      return integer != nullptr || (real != nullptr && std::isfinite(*real));
    case FieldType::kJson:
      return !is_blob && nlohmann::json::accept(ValueText(value));
    default:
      return !is_blob || !field.is_text();
  }
}

std::string ValueText(const sql::Value& value, const Field& field) {
  if (const auto* blob = std::get_if<sql::Blob>(&value)) return blob->bytes;
  if (field.type == FieldType::kDecimal) return DecimalText(value, field.scale);
  if (IsTime(field.type)) {
    const TimeValue time = TimeOf(value, field.type).value_or(TimeValue());
    if (field.type == FieldType::kDate) return time.DateText();
    if (field.type == FieldType::kTime) return time.TimeText(field.scale);
    return Text(time.DateText(), " ", time.TimeText(field.scale));
  }
  if (const auto* real = std::get_if<double>(&value)) return DoubleText(*real);
  const auto* const integer = std::get_if<int64_t>(&value);
  if (integer == nullptr) return std::get<std::string>(value);
  if (field.type == FieldType::kYear && *integer == 0) return "0000";
  if (field.type != FieldType::kBit) return Text(*integer);
  std::string bytes;
  AppendInteger(*integer, (field.length + 7) / 8, &bytes);
  return {bytes.rbegin(), bytes.rend()};
}

void AppendBinary(const sql::Value& value, const Field& field, std::string* out) {
  const auto* const integer = std::get_if<int64_t>(&value);
  if (field.integer_bytes() > 0) return AppendInteger(*integer, field.integer_bytes(), out);
  if (IsTime(field.type)) {
    const TimeValue time = TimeOf(value, field.type).value_or(TimeValue());
    return field.type == FieldType::kTime ? AppendTime(time, out) : AppendDateTime(time, out);
  }
  if (field.type != FieldType::kDouble) return AppendText(ValueText(value, field), out);
  const double real = integer != nullptr ? static_cast<double>(*integer) : std::get<double>(value);
  AppendInteger(std::bit_cast<uint64_t>(real), 8, out);
}

}  // namespace sextant::mysql

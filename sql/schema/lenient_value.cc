// See stored_value.h: what becomes of a value that does not fit, by the rules of sql_mode.
#include <algorithm>
#include <cfloat>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "sql/request/types.h"
#include "sql/schema/sql_reader.h"
#include "sql/schema/stored_value.h"
#include "sql/schema/time_scanner.h"

namespace sextant::schema {
namespace {

constexpr char kZeroDate[] = "0000-00-00";

// Empty if the text begins with none.
std::string_view NumberAtStart(std::string_view text) {
  std::string_view rest = text;
  const auto take_digits = [&rest] {
    const size_t count = std::min(rest.find_first_not_of("0123456789"), rest.size());
    rest.remove_prefix(count);
    return count;
  };
  TakeCharacter(&rest, "+-");
  size_t digits = take_digits();
  if (TakeCharacter(&rest, ".")) digits += take_digits();
  size_t size = text.size() - rest.size();
  if (TakeCharacter(&rest, "eE")) {
    TakeCharacter(&rest, "+-");
    if (take_digits() > 0) size = text.size() - rest.size();
  }
  return text.substr(0, digits > 0 ? size : 0);
}

std::string_view Trimmed(std::string_view text) {
  return View(absl::StripAsciiWhitespace({text.data(), text.size()}));
}

sql::Value EndOfRange(const ColumnType& type, bool is_negative) {
  if (type.family == Family::kYear || (is_negative && type.is_unsigned)) return int64_t{0};
  if (type.family == Family::kInteger) {
    const uint64_t most = ~uint64_t{0} >> (64 - 8 * type.bytes + (type.is_unsigned ? 0 : 1));
    return is_negative ? Text("-", most + 1) : Text(most);
  }
  if (type.family == Family::kFloat && !type.scale.has_value())
    return (is_negative ? -1 : 1) * (type.bytes == 4 ? 3.402823466e38 : DBL_MAX);
  const std::string nines(std::clamp<int64_t>(type.length.value_or(10), 1, 255), '9');
  return Text(is_negative ? "-" : "", nines, "e-", type.scale.value_or(0));
}

// A text ends before its first byte that is no UTF-8.
std::string FittingStart(std::string_view text, const ColumnType& type) {
  if (type.bytes > 0) text = text.substr(0, type.bytes);
  const int64_t most = type.bytes > 0 ? type.bytes : type.length.value_or(1);
  if (type.is_binary()) return std::string(text.substr(0, most));
  size_t end = 0;
  for (int64_t count = 0; count < most && end < text.size(); ++count) {
    const auto lead = static_cast<unsigned char>(text[end]);
    const size_t size = lead < 0x80 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    if (!IsUtf8(text.substr(end, size))) break;
    end += size;
  }
  return std::string(text.substr(0, end));
}

sql::Value KnownMembers(const sql::Value& value, const ColumnType& type) {
  if (const auto* const mask = std::get_if<int64_t>(&value))
    return *mask & (INT64_MAX >> (63 - std::min<size_t>(type.values.size(), 63)));
  std::string known;
  for (const absl::string_view member : absl::StrSplit(sql::ToText(value), ',')) {
    if (StoredValue(std::string(member), type, "").ok()) known += Text(member, ",");
  }
  return known;
}

absl::StatusOr<sql::Value> NearestDate(const sql::Value& value, const ColumnType& type, int rules) {
  const std::string text = sql::ToText(value);
  const std::optional<ScannedTime> time =
      ScanDateTime(text, /*is_number=*/std::holds_alternative<int64_t>(value));
  if (time.has_value() && time->has_zero_part() && !time->is_zero() &&
      (rules & kZeroesPartialDate) == 0)
    return Unsupported(Text("the date ", text), "give it a month and a day");
  const std::string start = time.has_value() ? Text(time->DateText(), " ", time->TimeText(0)) : "";
  return StoredValue(start, type, "").ok() ? start : kZeroDate;
}

// The value itself if MySQL refuses it in every mode.
absl::StatusOr<sql::Value> NearestValue(const sql::Value& value, const ColumnType& type,
                                        int rules) {
  const std::string text = sql::ToText(value);
  switch (type.family) {
    case Family::kInteger:
    case Family::kDecimal:
    case Family::kFloat:
    case Family::kYear: {
      const std::string number = LeadingNumberOf(text);
      return StoredValue(number, type, "").ok() ? number : EndOfRange(type, number[0] == '-');
    }
    case Family::kBit:
      if (type.length.value_or(1) > 63) return value;
      return INT64_MAX >> (63 - std::max<int64_t>(type.length.value_or(1), 1));
    case Family::kDate:
    case Family::kDateTime:
      return NearestDate(value, type, rules);
    case Family::kTime:
      return ScanTime(text).value_or(ScannedTime()).TimeText(0);
    case Family::kEnum:  // the table's check would refuse it
      return Unsupported("the empty value of an ENUM", "write one of its members");
    case Family::kSet:
      return KnownMembers(value, type);
    case Family::kUuid:
      return value;
    default:
      return FittingStart(text, type);
  }
}

}  // namespace

std::string LeadingNumberOf(std::string_view text) {
  const std::string_view number = NumberAtStart(Trimmed(text));
  return number.empty() ? "0" : std::string(number);
}

bool IsNumberText(std::string_view text) {
  text = Trimmed(text);
  return !text.empty() && NumberAtStart(text).size() == text.size();
}

absl::Status CheckNumber(std::string_view text, std::string_view kind) {
  const bool is_number =
      Trimmed(text).empty()
          ? kind == "DOUBLE"
          : IsNumberText(text) &&
                (kind != "INTEGER" || text.find_first_of(".eE") == std::string::npos);
  if (is_number) return absl::OkStatus();
  const std::string_view shown = text.substr(0, 128);
  return NumberedError(
      1292, Text("Truncated incorrect ", kind, " value: '", IsUtf8(shown) ? shown : "?", "'"));
}

absl::StatusOr<sql::Value> StoredValueByRules(const sql::Value& value, const ColumnType& type,
                                              std::string_view column, int rules) {
  absl::StatusOr<sql::Value> stored = StoredValue(value, type, column);
  if ((rules & kStoresNearest) == 0) {
    if ((rules & kRefusesZeroDate) == 0 || !stored.ok() ||
        !sql::ToText(*stored).starts_with(kZeroDate))
      return stored;
    return NumberedError(1292, Text("Incorrect ", type.name, " value: '", sql::ToText(*stored),
                                    "' for column '", column, "'"));
  }
  // What only MySQL can hold is never altered.
  if (stored.ok() || sql::ToError(stored.status()).mysql_number == 1235) return stored;
  stored = NearestValue(value, type, rules);
  return stored.ok() ? StoredValue(*stored, type, column) : stored;
}

}  // namespace sextant::schema

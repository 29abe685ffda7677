// See stored_value.h.
#include "sql/schema/stored_value.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/schema/fit.h"
#include "sql/schema/sql_reader.h"
#include "sql/schema/time_scanner.h"

namespace sextant::schema {
namespace {

using Stored = absl::StatusOr<sql::Value>;

// A value on its way into a column.
struct Incoming {
  sql::Value value;
  const ColumnType& type;
  std::string_view column;

  std::string text() const {
    const double* const real = std::get_if<double>(&value);
    return real != nullptr ? absl::StrFormat("%.15g", *real) : sql::ToText(value);
  }
  bool is_number() const {
    return std::holds_alternative<int64_t>(value) || std::holds_alternative<double>(value);
  }
  absl::Status Refuse(int number, std::string_view what, std::string_view more = "") const {
    return NumberedError(number, Text(what, " for column '", column, "'", more));
  }
  absl::Status OutOfRange() const { return Refuse(1264, "Out of range value"); }
  absl::Status Incorrect(int number, std::string_view kind) const {
    return Refuse(number, Text("Incorrect ", kind, " value: '", text().substr(0, 128), "'"));
  }
  absl::Status Truncated() const { return Refuse(1265, "Data truncated"); }
  // MySQL tells a number with something behind it from no number.
  absl::Status NoNumber(std::string_view kind) const {
    const std::string given = text();
    return !given.empty() && absl::ascii_isdigit(given[0]) ? Truncated() : Incorrect(1366, kind);
  }
};

// The number times 10^scale, rounded half away from zero: its digits, after a "-" if it is
// negative. It works on the text, because 1.005 is no double.
std::optional<std::string> Scaled(std::string_view text, int64_t scale) {
  text = View(absl::StripAsciiWhitespace({text.data(), text.size()}));
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.remove_prefix(1);
  int exponent = 0;
  if (const size_t at = text.find_first_of("eE"); at != std::string_view::npos) {
    if (!absl::SimpleAtoi(Text(text.substr(at + 1)), &exponent)) return std::nullopt;
    text = text.substr(0, at);
  }
  std::string digits(text);
  const size_t point = std::min(digits.find('.'), digits.size());
  digits.erase(point, 1);
  if (digits.empty() || !std::ranges::all_of(digits, absl::ascii_isdigit)) return std::nullopt;
  const int64_t kept = static_cast<int64_t>(point) + std::clamp(exponent, -400, 400) + scale;
  if (kept < 0) return "0";
  digits.resize(kept + 1, '0');
  bool carries = digits.back() >= '5';
  digits.pop_back();
  for (auto digit = digits.rbegin(); carries && digit != digits.rend(); ++digit) {
    carries = *digit == '9';
    *digit = carries ? '0' : static_cast<char>(*digit + 1);
  }
  if (carries) digits.insert(0, "1");
  digits.erase(0, digits.find_first_not_of('0'));
  return digits.empty() ? "0" : (is_negative ? "-" : "") + digits;
}

absl::StatusOr<int64_t> WholeNumber(const Incoming& in) {
  if (const auto* const whole = std::get_if<int64_t>(&in.value)) return *whole;
  const double* const real = std::get_if<double>(&in.value);
  const std::optional<std::string> digits =
      Scaled(real != nullptr ? absl::StrFormat("%.17g", *real) : in.text(), 0);
  if (!digits.has_value()) return in.NoNumber("integer");
  int64_t whole = 0;
  if (absl::SimpleAtoi(*digits, &whole)) return whole;
  if (uint64_t large = 0;
      in.type.is_unsigned && in.type.bytes == 8 && absl::SimpleAtoi(*digits, &large)) {
    return in.Refuse(1235, "An integer above 2^63 - 1 is not supported", ": use text or bytes");
  }
  return in.OutOfRange();
}

Stored Integer(const Incoming& in) {
  ASSIGN_OR_RETURN(const int64_t whole, WholeNumber(in));
  if (!Fits(whole, in.type)) return in.OutOfRange();
  return whole;
}

Stored Decimal(const Incoming& in) {
  const int64_t scale = std::clamp<int64_t>(in.type.scale.value_or(0), 0, 38);
  const std::optional<std::string> scaled = Scaled(in.text(), scale);
  if (!scaled.has_value()) return in.NoNumber("decimal");
  const bool is_negative = scaled->starts_with('-');
  const std::string_view digits = std::string_view(*scaled).substr(is_negative ? 1 : 0);
  if (std::ssize(digits) > in.type.length.value_or(10) || (is_negative && in.type.is_unsigned)) {
    return in.OutOfRange();
  }
  const size_t significant = digits.find_last_not_of('0') + 1;
  int64_t whole = 0;
  if (std::cmp_greater_equal(digits.size() - significant, scale) &&
      absl::SimpleAtoi(scaled->substr(0, scaled->size() - scale), &whole)) {
    return whole;
  }
  if (significant > kExactDigits) {
    return in.Refuse(
        1235,
        Text("A DECIMAL with more than ", kExactDigits, " significant digits is not supported"),
        ": round it, or use text");
  }
  const std::string text = Text(*scaled, "e-", scale);
  double real = 0;
  std::from_chars(text.data(), text.data() + text.size(), real);
  return real;
}

Stored Float(const Incoming& in) {
  double real = 0;
  if (const auto* const given = std::get_if<double>(&in.value)) {
    real = *given;
  } else if (!absl::SimpleAtod(in.text(), &real) || !Scaled(in.text(), 0).has_value()) {
    return in.NoNumber("double");
  }
  if (in.type.scale.has_value()) {
    const double unit = std::pow(10.0, static_cast<double>(*in.type.scale));
    const double units = std::nearbyint(real * unit);
    if (std::abs(units) >= std::pow(10.0, static_cast<double>(in.type.length.value_or(0)))) {
      return in.OutOfRange();
    }
    real = units / unit;
  }
  const bool is_too_large = in.type.bytes == 4 ? std::abs(real) > 3.402823466e38 : std::isinf(real);
  if (is_too_large || (in.type.is_unsigned && real < 0)) return in.OutOfRange();
  return real;
}

Stored Bits(const Incoming& in) {
  uint64_t bits = 0;
  if (in.is_number()) {
    bits = WholeNumber(in).value_or(-1);
  } else {
    for (const unsigned char byte : in.text()) bits = bits >> 56 != 0 ? ~0ull : bits << 8 | byte;
  }
  if (Fits(static_cast<int64_t>(bits), in.type)) return static_cast<int64_t>(bits);
  return in.Refuse(1406, "Data too long");
}

Stored Year(const Incoming& in) {
  ASSIGN_OR_RETURN(const int64_t year, WholeNumber(in));
  if (year > 0 && year < 100) return FullYear(year);
  if (Fits(year, in.type)) return year;
  return in.OutOfRange();
}

Stored DateTime(const Incoming& in, bool is_exact) {
  std::optional<ScannedTime> time = ScanDateTime(in.text(), in.is_number());
  const bool is_date = in.type.family == Family::kDate;
  if (!time.has_value() ||
      (!is_exact && (time->is_cut || (time->has_zero_part() && !time->is_zero())))) {
    return in.Incorrect(1292, is_date ? "date" : "datetime");
  }
  const int64_t scale = std::max<int64_t>(in.type.length.value_or(0), 0);
  if (!is_exact && time->Round(scale)) time->AddMicros(1'000'000);
  const std::string clock = time->TimeText(scale);
  if (is_date) time = {{.year = time->year, .month = time->month, .day = time->day}};
  if (!is_exact && !Fits(*time, in.type)) return in.Incorrect(1292, is_date ? "date" : "datetime");
  if (is_date && (!is_exact || clock == "00:00:00")) return time->DateText();
  return time->DateText() + " " + clock;
}

Stored Time(const Incoming& in, bool is_exact) {
  std::optional<ScannedTime> time = ScanTime(in.text(), in.is_number());
  if (!time.has_value() || time->is_cut) return in.Incorrect(1292, "time");
  const int64_t scale = std::max<int64_t>(in.type.length.value_or(0), 0);
  if (!is_exact && time->Round(scale)) ++time->second;
  time->minute += time->second / 60;
  time->hour += time->minute / 60;
  time->second %= 60;
  time->minute %= 60;
  if (!is_exact && !Fits(*time, in.type)) return in.Incorrect(1292, "time");
  return time->TimeText(scale);
}

Stored String(const Incoming& in) {
  const ColumnType& type = in.type;
  std::string text = in.text();
  const std::optional<int64_t> size = type.is_binary() ? text.size() : CountCharacters(text);
  if (!size.has_value()) return in.Refuse(1366, "Incorrect string value");
  const bool is_fixed = type.name == "char" || type.name == "binary";
  const int64_t excess = type.bytes > 0 ? std::ssize(text) - type.bytes
                                        : *size - type.length.value_or(is_fixed ? 1 : *size);
  const int64_t blanks =
      type.is_binary() ? 0
                       : std::ssize(text) - static_cast<int64_t>(text.find_last_not_of(' ') + 1);
  if (excess > blanks) return in.Refuse(1406, "Data too long");
  if (type.is_binary()) {
    if (is_fixed && excess >= -255) text.append(-excess, '\0');
    return sql::Blob{std::move(text)};
  }
  text.resize(text.size() - (is_fixed ? blanks : std::max<int64_t>(excess, 0)));
  return text;
}

// The position of a member of an ENUM or SET, or the number of members.
size_t FindMember(const std::vector<std::string>& members, std::string_view text) {
  text = text.substr(0, text.find_last_not_of(' ') + 1);
  auto found = std::find(members.begin(), members.end(), text);
  if (found == members.end()) {
    found = std::ranges::find_if(members, [&](auto& member) { return IsSameName(member, text); });
  }
  return found - members.begin();
}

Stored Enum(const Incoming& in) {
  const std::vector<std::string>& members = in.type.values;
  size_t at = FindMember(members, in.text());
  if (at == members.size() || std::holds_alternative<int64_t>(in.value)) {
    at = WholeNumber(in).value_or(0) - 1;
  }
  if (at >= members.size()) return in.Truncated();
  return members[at];
}

Stored Set(const Incoming& in) {
  const std::vector<std::string>& members = in.type.values;
  const auto* const number = std::get_if<int64_t>(&in.value);
  uint64_t mask = number != nullptr ? *number : 0;
  const std::string text = number != nullptr ? "" : in.text();
  for (const absl::string_view part : absl::StrSplit(text, ',', absl::SkipEmpty())) {
    const size_t at = FindMember(members, View(part));
    if (at >= std::min<size_t>(members.size(), 64)) return in.Truncated();
    mask |= uint64_t{1} << at;
  }
  std::vector<std::string> chosen;
  for (size_t at = 0; mask != 0; ++at, mask >>= 1) {
    if (at == members.size()) return in.Truncated();
    if ((mask & 1) != 0) chosen.push_back(members[at]);
  }
  return absl::StrJoin(chosen, ",");
}

Stored Uuid(const Incoming& in) {
  std::string text = Lower(in.text());
  std::erase(text, '-');
  if (text.size() != 32 || !std::ranges::all_of(text, absl::ascii_isxdigit)) {
    return in.Incorrect(1292, "uuid");
  }
  for (const size_t at : {20, 16, 12, 8}) text.insert(at, "-");
  return text;
}

Stored Convert(const Incoming& in, bool is_exact) {
  switch (in.type.family) {
    case Family::kInteger:
      return Integer(in);
    case Family::kDecimal:
      return Decimal(in);
    case Family::kFloat:
      return Float(in);
    case Family::kBit:
      return Bits(in);
    case Family::kYear:
      return Year(in);
    case Family::kDate:
    case Family::kDateTime:
      return DateTime(in, is_exact);
    case Family::kTime:
      return Time(in, is_exact);
    case Family::kEnum:
      return Enum(in);
    case Family::kSet:
      return Set(in);
    case Family::kUuid:
      return Uuid(in);
    case Family::kJson:
      if (!CountCharacters(in.text()).has_value()) return in.Refuse(1366, "Incorrect string value");
      return in.text();
    case Family::kOther:
      return in.value;
    default:
      return String(in);
  }
}

}  // namespace

absl::StatusOr<sql::Value> StoredValue(sql::Value value, const ColumnType& type,
                                       std::string_view column) {
  if (std::holds_alternative<std::monostate>(value)) return value;
  return Convert({std::move(value), type, column}, /*is_exact=*/false);
}

sql::Value Comparand(sql::Value value, const ColumnType& type) {
  if (auto* const text = std::get_if<std::string>(&value); text != nullptr && type.is_binary()) {
    return sql::Blob{std::move(*text)};
  }
  if (auto* const blob = std::get_if<sql::Blob>(&value); blob != nullptr && type.is_text()) {
    return std::move(blob->bytes);
  }
  constexpr Family kRespelled[] = {Family::kDate, Family::kDateTime, Family::kTime, Family::kUuid};
  const bool is_bits = type.family == Family::kBit && std::holds_alternative<sql::Blob>(value);
  if (!is_bits && std::ranges::count(kRespelled, type.family) == 0) return value;
  const bool is_date = type.family == Family::kDate || type.family == Family::kDateTime;
  return Convert({value, type, ""}, /*is_exact=*/true).value_or(is_date ? sql::Value() : value);
}

}  // namespace sextant::schema

// See stored_value.h.
#include "sql/schema/stored_value.h"

#include <algorithm>
#include <array>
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
#include "absl/time/civil_time.h"
#include "common/base/text.h"
#include "sql/schema/sql_reader.h"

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
  const absl::StatusOr<int64_t> whole = WholeNumber(in);
  if (!whole.ok()) return whole.status();
  const int64_t bits = 8 * in.type.bytes - (in.type.is_unsigned ? 0 : 1);
  if (in.type.is_unsigned && *whole < 0) return in.OutOfRange();
  if (bits < 63 && (*whole < 0 ? ~*whole : *whole) >> bits != 0) return in.OutOfRange();
  return *whole;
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
  if (std::holds_alternative<int64_t>(in.value) || std::holds_alternative<double>(in.value)) {
    bits = WholeNumber(in).value_or(-1);
  } else {
    for (const unsigned char byte : in.text()) bits = bits >> 56 != 0 ? ~0ull : bits << 8 | byte;
  }
  if (bits >> std::clamp<int64_t>(in.type.length.value_or(1), 1, 63) == 0) {
    return static_cast<int64_t>(bits);
  }
  return in.Refuse(1406, "Data too long");
}

Stored Year(const Incoming& in) {
  const absl::StatusOr<int64_t> year = WholeNumber(in);
  if (!year.ok()) return year.status();
  if (*year > 0 && *year < 100) return *year + (*year < 70 ? 2000 : 1900);
  if (*year == 0 || (*year > 1900 && *year <= 2155)) return *year;
  return in.OutOfRange();
}

struct Moment {
  std::array<int, 6> parts = {};  // year to second
  std::string fraction;

  void Add(int seconds) {
    if (seconds == 0) return;
    const absl::CivilSecond sum(parts[0], parts[1], parts[2], parts[3], parts[4],
                                parts[5] + seconds);
    parts = {static_cast<int>(sum.year()),
             sum.month(),
             sum.day(),
             sum.hour(),
             sum.minute(),
             sum.second()};
  }
  // Returns 1 if the fraction has become a whole second, else 0.
  int Round(int64_t digits) {
    digits = std::clamp<int64_t>(digits, 0, 6);
    const std::string rounded = Scaled("1." + fraction, digits).value_or("1");
    fraction = rounded.substr(1);
    return rounded[0] - '1';
  }
  // The fraction has `digits` digits. With `is_exact`, it has more where they are not zero.
  std::string Clock(int64_t digits, bool is_exact) const {
    std::string shown = fraction;
    const size_t needed = is_exact ? fraction.find_last_not_of('0') + 1 : 0;
    shown.resize(std::max<size_t>(std::clamp<int64_t>(digits, 0, 6), needed), '0');
    return absl::StrFormat("%02d:%02d:%02d%s%s", parts[3], parts[4], parts[5],
                           shown.empty() ? "" : ".", shown);
  }
  std::string Day() const {
    return absl::StrFormat("%04d-%02d-%02d", parts[0], parts[1], parts[2]);
  }
};

std::string_view TakeDigits(std::string_view* text, size_t most) {
  const std::string_view digits =
      text->substr(0, std::min(most, text->find_first_not_of("0123456789")));
  text->remove_prefix(digits.size());
  return digits;
}

// Reads the parts from `first` on, with or without separators. Returns the index behind the last.
size_t TakeParts(std::string_view* text, size_t first, size_t first_width, Moment* moment) {
  size_t at = first;
  for (; at < 6 && !text->empty(); ++at) {
    if (at > first && std::string_view("-/:T ").find(text->front()) != std::string_view::npos) {
      text->remove_prefix(1);
    }
    const std::string_view digits = TakeDigits(text, at == first ? first_width : 2);
    if (!absl::SimpleAtoi(Text(digits), &moment->parts[at])) return 0;
  }
  if (text->starts_with('.')) {
    text->remove_prefix(1);
    moment->fraction = TakeDigits(text, 9);
  }
  return at;
}

std::optional<Moment> ParseMoment(std::string_view text) {
  Moment moment;
  auto& [year, month, day, hour, minute, second] = moment.parts;
  const size_t leading = std::min(text.find_first_not_of("0123456789"), text.size());
  const bool is_short_year = leading == 2 || leading == 6 || leading == 12;
  if (TakeParts(&text, 0, is_short_year ? 2 : 4, &moment) < 3) return std::nullopt;
  Moment zone;
  const int sign = text.starts_with('+') ? 1 : text.starts_with('-') ? -1 : 0;
  text.remove_prefix(std::abs(sign));
  if ((sign != 0 && TakeParts(&text, 3, 2, &zone) != 5) || !text.empty()) return std::nullopt;
  if (moment.parts == Moment().parts) return moment;  // MySQL's zero date
  if (is_short_year) year += year < 70 ? 2000 : 1900;
  const absl::CivilDay civil(year, month, day);
  const bool is_valid =
      civil.month() == month && civil.day() == day && hour < 24 && minute < 60 && second < 60;
  if (!is_valid) return std::nullopt;
  moment.Add(-sign * (zone.parts[3] * 3600 + zone.parts[4] * 60));
  return moment;
}

Stored DateTime(const Incoming& in, bool is_exact) {
  std::string text = in.text();
  if (is_exact && text.ends_with('Z')) text.pop_back();  // MySQL compares with it, and stores none
  std::optional<Moment> moment = ParseMoment(text);
  const bool is_date = in.type.family == Family::kDate;
  if (!moment.has_value()) return in.Incorrect(1292, is_date ? "date" : "datetime");
  if (!is_exact) moment->Add(moment->Round(in.type.length.value_or(0)));
  const std::string clock = moment->Clock(in.type.length.value_or(0), is_exact);
  if (is_date && (!is_exact || clock == "00:00:00")) return moment->Day();
  return moment->Day() + " " + clock;
}

Stored Time(const Incoming& in, bool is_exact) {
  std::string given = in.text();
  const bool is_negative = given.starts_with('-');
  if (is_negative) given.erase(0, 1);
  Moment moment;
  size_t width = std::min(given.find_first_not_of("0123456789"), given.size());
  if (given.find('-') != std::string::npos) {
    const std::optional<Moment> whole = ParseMoment(given);
    if (!whole.has_value()) return in.Incorrect(1292, "time");
    moment = *whole;
  } else {
    if (given.find(':') == std::string::npos && width > 0 && width <= 7) {  // hhhmmss
      given.insert(0, 7 - width, '0');
      width = 3;
    }
    const bool has_days = given.find(' ') != std::string::npos;
    std::string_view text = given;
    if (TakeParts(&text, has_days ? 2 : 3, std::min<size_t>(width, 3), &moment) < 4 ||
        !text.empty()) {
      return in.Incorrect(1292, "time");
    }
    moment.parts[3] += 24 * moment.parts[2];
  }
  if (moment.parts[3] > 838 || moment.parts[4] > 59 || moment.parts[5] > 59) {
    return in.Incorrect(1292, "time");
  }
  if (!is_exact) moment.parts[5] += moment.Round(in.type.length.value_or(0));
  for (const int at : {5, 4}) {
    moment.parts[at - 1] += moment.parts[at] / 60;
    moment.parts[at] %= 60;
  }
  return (is_negative ? "-" : "") + moment.Clock(in.type.length.value_or(0), is_exact);
}

// Nullopt if the bytes are not UTF-8.
std::optional<int64_t> CountCharacters(std::string_view text) {
  int64_t count = 0;
  int pending = 0;
  for (const unsigned char byte : text) {
    if (((byte & 0xc0) == 0x80) != (pending > 0) || byte > 0xf4) return std::nullopt;
    count += pending == 0 ? 1 : 0;
    pending = pending > 0    ? pending - 1
              : byte >= 0xf0 ? 3
              : byte >= 0xe0 ? 2
              : byte >= 0xc0 ? 1
                             : 0;
  }
  return pending == 0 ? std::optional(count) : std::nullopt;
}

Stored String(const Incoming& in) {
  const ColumnType& type = in.type;
  std::string text = in.text();
  const std::optional<int64_t> size = type.is_binary() ? std::ssize(text) : CountCharacters(text);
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
  return Convert({value, type, ""}, /*is_exact=*/true).value_or(value);
}

}  // namespace sextant::schema

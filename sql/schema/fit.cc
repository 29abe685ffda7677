// See fit.h.
#include "sql/schema/fit.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_replace.h"
#include "absl/time/civil_time.h"
#include "common/base/printable.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "sql/schema/mysql_form.h"
#include "sql/text/sqlite_message.h"

namespace sextant::schema {
namespace {

constexpr int64_t kFirstYear = 1901;

// A YEAR may also be 0.
std::pair<int64_t, int64_t> RangeOf(const ColumnType& type) {
  if (type.family == Family::kYear) return {kFirstYear, 2155};
  const bool is_bits = type.family == Family::kBit, is_signed = !is_bits && !type.is_unsigned;
  const int64_t bits = is_bits ? type.length.value_or(1) : 8 * type.bytes - (is_signed ? 1 : 0);
  const int64_t most = INT64_MAX >> (63 - std::clamp<int64_t>(bits, 1, 63));
  return {is_signed ? ~most : 0, most};
}

// A DATE or DATETIME of zeros.
std::string ZeroMoment(const ColumnType& type) {
  const int64_t digits = std::clamp<int64_t>(type.length.value_or(0), 0, 6);
  const size_t size = type.family == Family::kDate ? 10 : digits == 0 ? 19 : 20 + digits;
  return std::string("0000-00-00 00:00:00.000000", size);
}

std::string MomentCondition(const std::string& name, const ColumnType& type) {
  const std::string day = Text("substr(", name, ", 1, 10)");
  return Text(
      name, " GLOB '", absl::StrReplaceAll(ZeroMoment(type), {{"0", "[0-9]"}}), "' AND ", day,
      " IS date(", name, ", '+0 days')",
      type.name != "timestamp"
          ? ""
          : Text(" AND ", name, " BETWEEN '1970-01-01 00:00:01' AND '2038-01-19 03:14:07~'"));
}

// SQLite's own functions know only milliseconds, so the fraction is rounded apart from the rest.
std::string RoundedMoment(const std::string& sql, const ColumnType& type) {
  const int64_t digits = std::clamp<int64_t>(type.length.value_or(0), 0, 6);
  if (digits == 0) {  // SQLite would first round .4995 to .5
    return Text("coalesce(datetime(replace(", sql, ", '.499', '.0'), '+0.5 seconds'), ", sql, ")");
  }
  const std::string zero = ZeroMoment(type);
  std::string padded = Text("substr((", sql, ") || substr('", zero, "', length(", sql,
                            ") + 1), 1, ", zero.size(), ")");
  if (digits == 6) return padded;
  // One digit more than is kept, behind a 1 that becomes 2 if the rounding carries.
  const std::string fraction = Text("('1' || substr(", sql, ", 21, ", digits + 1, ")) + 5");
  return Text("coalesce(iif(length(", sql, ") > ", zero.size(), ", datetime(substr(", sql,
              ", 1, 19), (substr(", fraction, ", 1, 1) - 1) || ' seconds') || '.' || substr(",
              fraction, ", 2, ", digits, "), NULL), ", padded, ")");
}

// It is true or NULL for NULL. Empty: all values fit, or another rule sees to them.
std::string FitCondition(const std::string& name, const ColumnType& type) {
  const int64_t length = type.length.value_or(0);
  if (IsInline(type) && length == 0) return "";
  const std::string bytes = Text("length(CAST(", name, " AS BLOB))");
  switch (type.family) {
    case Family::kInteger:
    case Family::kBit:
    case Family::kYear:
      return Text(name, " BETWEEN ", RangeOf(type).first, " AND ", RangeOf(type).second,
                  " AND typeof(", name, ") <> 'real'",
                  type.family == Family::kYear ? Text(" OR ", name, " = 0") : "");
    case Family::kDecimal:
    case Family::kFloat: {
      const int64_t digits = type.family == Family::kFloat ? 999 : length - type.scale.value_or(0);
      return Text(name, " < 1e", digits, " AND ", name,
                  type.is_unsigned ? " >= 0" : Text(" > -1e", digits));
    }
    case Family::kDate:
    case Family::kDateTime:
      return MomentCondition(name, type);
    case Family::kTime:
      return Text(name, " GLOB '*[0-9][0-9]:[0-5][0-9]:[0-5][0-9]*' AND abs(", name,
                  " + 0) <= 838 AND length(", name, ") - instr(", name,
                  ", ':') <= ", length == 0 ? 5 : 6 + length);
    case Family::kChar:
    case Family::kUuid:
      return Text("length(", name, ") <= ", type.family == Family::kUuid ? 36 : length);
    case Family::kBinary:
      return Text(bytes, type.name == "binary" ? " = " : " <= ", length);
    case Family::kText:
    case Family::kBlob:
      return type.bytes > INT32_MAX ? "" : Text(bytes, " <= ", type.bytes);
    default:
      return "";
  }
}

// nullopt: the column is no part of a primary key that narrows it.
std::optional<ColumnType> NarrowedInKey(const Column& column, const Table& table) {
  if (!table.IsKey(column.name)) return std::nullopt;
  std::vector<ColumnType> types;
  size_t own = 0;
  for (const KeyPart& part : table.PrimaryKey()->parts) {
    const Column* const other = table.Find(part.column);
    if (other == nullptr) continue;
    if (IsSameName(part.column, column.name)) own = types.size();
    types.push_back(other->type.family == Family::kUuid ? ParseColumnType("char(36)")
                                                        : ShownType(*other));
  }
  const int64_t declared = MaxBytes(types[own]);
  std::vector<ColumnType*> key;
  for (ColumnType& type : types) key.push_back(&type);
  NarrowKey(key);
  return MaxBytes(types[own]) < declared ? std::optional(types[own]) : std::nullopt;
}

}  // namespace

std::optional<size_t> CountCharacters(std::string_view text) {
  if (!IsUtf8(text)) return std::nullopt;
  return std::ranges::count_if(text, [](unsigned char byte) { return (byte & 0xc0) != 0x80; });
}

absl::Status CheckMysqlName(std::string_view name) {
  const auto is_refused = [](unsigned char byte) { return byte == 0 || byte >= 0xf0; };
  const bool is_long = CountCharacters(name).value_or(SIZE_MAX) > 64;
  if (!is_long && !name.empty() && !name.ends_with(' ') && std::ranges::none_of(name, is_refused)) {
    return absl::OkStatus();
  }
  return NumberedError(is_long ? 1059 : 1166,
                       Text("MySQL does not allow the name `", Printable(name.substr(0, 80)),
                            "`: use at most 64 characters, without emoji or a trailing space"));
}

bool Fits(int64_t value, const ColumnType& type) {
  return value == 0 || (value >= RangeOf(type).first && value <= RangeOf(type).second);
}

bool Fits(const TimeValue& time, const ColumnType& type) {
  int64_t unit = 1;
  for (int64_t digits = type.length.value_or(0); digits < 6; ++digits) unit *= 10;
  if (time.microsecond % unit != 0) return false;
  if (type.family == Family::kTime) {
    return time.ClockMicros() <= TimeValue{.hour = 838, .minute = 59, .second = 59}.ClockMicros();
  }
  if (time.is_zero()) return true;
  if (!time.is_in_calendar() || time.year < 0 || time.year > 9999) return false;
  if (type.name != "timestamp") return type.family != Family::kDate || !time.has_time();
  const int64_t seconds =
      absl::CivilSecond(time.year, time.month, time.day, time.hour, time.minute, time.second) -
      absl::CivilSecond(1970);
  return seconds >= 1 && seconds <= INT32_MAX;
}

bool IsInline(const ColumnType& type) {
  return type.family == Family::kChar || type.family == Family::kBinary;
}

bool IsLarge(const ColumnType& type) {
  return type.family == Family::kText || type.family == Family::kBlob;
}

int64_t MaxBytes(const ColumnType& type) {
  return IsLarge(type) ? type.bytes : type.length.value_or(0) * (type.is_text() ? 4 : 1);
}

void NarrowKey(const std::vector<ColumnType*>& key) {
  constexpr int64_t kMaxKeyBytes = 3072, kMaxNumberBytes = 32;  // a DECIMAL is the largest
  std::vector<ColumnType*> strings;
  int64_t room = kMaxKeyBytes, wanted = 0;
  for (ColumnType* type : key) {
    if (IsInline(*type) || IsLarge(*type)) {
      strings.push_back(type);
      wanted += MaxBytes(*type);
    } else {
      room -= kMaxNumberBytes;
    }
  }
  for (ColumnType* type : strings) {
    const int64_t share = std::max<int64_t>(room / std::ssize(strings), 4);
    if (IsInline(*type) && (wanted <= room || MaxBytes(*type) <= share)) continue;
    *type = ParseColumnType(type->is_text() ? Text("varchar(", share / 4, ")")
                                            : Text("varbinary(", share, ")"));
  }
}

std::string ConvertedSql(const std::string& sql, const ColumnType& type) {
  switch (type.family) {
    case Family::kInteger:
    case Family::kDecimal:
    case Family::kBit:
    case Family::kYear:
      return Text("iif(typeof(", sql, ") = 'real', round(", sql, ", ", type.scale.value_or(0),
                  "), ", sql, ")");
    case Family::kDate:
      return Text("substr(", sql, ", 1, 10)");
    case Family::kDateTime:
      return RoundedMoment(sql, type);
    case Family::kTime:
      return Text("substr(", sql, ", instr(", sql, ", ' ') + 1)");
    default:
      return type.name == "char" && sql.find("rtrim(") > 1 ? Text("rtrim(", sql, ")") : sql;
  }
}

bool HasCurrentTime(const Column& column) {
  return column.type.family == Family::kDateTime &&
         DigitsOfNow(column.default_value.sql).has_value();
}

std::string FitCheckSql(const Column& column, const Table& table) {
  const std::optional<ColumnType> narrowed = NarrowedInKey(column, table);
  const ColumnType type = narrowed.value_or(ShownType(column));
  const bool is_made = column.is_stored || (column.is_counter && type.bytes < 8) ||
                       (column.default_value.sql.starts_with('(') && !HasCurrentTime(column));
  const std::string condition = is_made || narrowed ? FitCondition(Quoted(column.name), type) : "";
  if (condition.empty()) return "";
  const std::string_view error =
      IsInline(type) || IsLarge(type) ? sql::kLengthCheck : sql::kRangeCheck;
  return Text(" CONSTRAINT ", Quoted(Text(error, column.name, "'")), " CHECK (", condition, ")");
}

}  // namespace sextant::schema

// See replica_value.h.
#include "frontend/replication/replica_value.h"

#include <algorithm>
#include <bit>
#include <cmath>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/time/civil_time.h"
#include "common/base/big_endian.h"
#include "common/base/printable.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "frontend/mysql/wire.h"
#include "sql/schema/fit.h"
#include "sql/schema/time_value.h"

namespace sextant::replication {
namespace {

using mysql::AppendInteger;

bool AppendWhole(int64_t value, const schema::ColumnType& type, std::string* out) {
  if (!schema::Fits(value, type)) return false;
  if (type.family == schema::Family::kYear) {
    AppendInteger(value == 0 ? 0 : value - 1900, 1, out);
  } else if (type.family == schema::Family::kBit) {
    PutBigEndian(out, value, (*type.length + 7) / 8);
  } else {
    AppendInteger(value, type.bytes, out);
  }
  return true;
}

// Groups of nine digits, counted from the point, in four bytes each. The first bit is the sign.
bool AppendDecimal(std::string_view text, const schema::ColumnType& type, std::string* out) {
  constexpr size_t kGroup = 9;
  constexpr size_t kBytesOfDigits[] = {0, 1, 1, 2, 2, 3, 3, 4, 4, 4};
  const bool is_negative = text.starts_with('-');
  text.remove_prefix(std::min(text.find_first_not_of("-0"), text.size()));
  const size_t point = std::min(text.find('.'), text.size());
  const size_t scale = *type.scale, whole = *type.length - scale;
  const std::string_view fraction = text.substr(std::min(point + 1, text.size()));
  if (point > whole || fraction.size() != scale || (is_negative && type.is_unsigned)) return false;
  const std::string digits = Text(std::string(whole - point, '0'), text.substr(0, point), fraction);
  const size_t begin = out->size();
  for (size_t at = 0; at < digits.size();) {
    const size_t count =
        at == 0 && whole % kGroup != 0 ? whole % kGroup : std::min(kGroup, digits.size() - at);
    uint32_t group = 0;
    for (const size_t end = at + count; at < end; ++at) group = 10 * group + (digits[at] - '0');
    PutBigEndian(out, is_negative ? ~group : group, kBytesOfDigits[count]);
  }
  (*out)[begin] ^= '\x80';
  return true;
}

// A replica drops the noise of binary arithmetic, which may be all that tells two keys apart.
bool IsDecimal(double value, const ReplicaColumn& column) {
  double kept = 0;
  return std::isfinite(value) &&
         (!column.is_key ||
          (absl::SimpleAtod(mysql::ValueText(value, column.field), &kept) && kept == value));
}

bool AppendMoment(const std::string& text, const schema::ColumnType& type, std::string* out) {
  constexpr int64_t kUnitOfDigits[] = {1'000'000, 100'000, 10'000, 1000, 100, 10, 1};
  const bool is_time = type.family == schema::Family::kTime;
  const auto time = is_time ? schema::ParseTime(text) : schema::ParseDateTime(text);
  const int64_t digits = type.length.value_or(0);
  if (!time.has_value() || !schema::Fits(*time, type)) return false;
  const size_t bytes = (digits + 1) / 2;
  const uint64_t fraction = time->microsecond / kUnitOfDigits[2 * bytes];
  const uint64_t clock = time->hour << 12 | time->minute << 6 | time->second;
  if (is_time) {
    const uint64_t size = (clock << (8 * bytes)) + fraction, zero = 0x800000ull << (8 * bytes);
    PutBigEndian(out, time->is_negative ? zero - size : zero + size, 3 + bytes);
    return true;
  }
  const absl::CivilSecond civil(time->year, time->month, time->day, time->hour, time->minute,
                                time->second);
  if (type.family == schema::Family::kDate) {
    AppendInteger(time->year << 9 | time->month << 5 | time->day, 3, out);
  } else if (type.name == "timestamp") {
    PutBigEndian(out, time->is_zero() ? 0 : civil - absl::CivilSecond(1970), 4);
  } else {
    const uint64_t day = (time->year * 13 + time->month) << 5 | time->day;
    PutBigEndian(out, uint64_t{1} << 39 | day << 17 | clock, 5);
  }
  PutBigEndian(out, fraction, bytes);
  return true;
}

// An ENUM is the number of its member. A SET is a bit for each, so they must be in their order.
bool AppendMembers(const std::string& text, const ReplicaColumn& column, std::string* out) {
  const std::vector<std::string>& members = column.type.values;
  uint64_t number = 0;
  if (column.type.family == schema::Family::kEnum) {
    number = std::ranges::find(members, text) - members.begin() + 1;
    if (number > members.size()) return false;
  } else if (!text.empty()) {
    auto next = members.begin();
    for (const absl::string_view part : absl::StrSplit(text, ',')) {
      next = std::find(next, members.end(), part);
      if (next == members.end()) return false;
      number |= uint64_t{1} << (next++ - members.begin());
    }
  }
  AppendInteger(number, PackedBytes(column), out);
  return true;
}

// CHAR drops trailing spaces, and BINARY pads with zeros.
bool AppendString(std::string_view text, const ReplicaColumn& column, std::string* out) {
  const schema::ColumnType& type = column.type;
  if (std::ssize(text) > column.max_bytes()) return false;
  if (type.family == schema::Family::kChar) {
    const auto most = static_cast<size_t>(*type.length);
    if (schema::CountCharacters(text).value_or(SIZE_MAX) > most) return false;
    if (text.ends_with(' ') && type.name == "char") return false;
  } else if (type.is_text() ? !IsUtf8(text)
                            : type.name == "binary" && std::ssize(text) != *type.length) {
    return false;
  }
  AppendInteger(text.size(), PackedBytes(column), out);
  out->append(text);
  return true;
}

absl::Status MisfitError(const ReplicaTable& table, Lsn lsn, const sql::Row& row, size_t column) {
  return absl::InvalidArgumentError(
      Text("at lsn ", lsn, ", the row (", ShownKey(table, row), ") has a value in ", table.name,
           ".", table.columns[column].name, " that a MySQL ", table.columns[column].type.Declared(),
           table.columns[column].is_key ? " key" : "",
           " cannot hold: correct it and make a new first copy, or start all compute nodes with "
           "--binlog-misfits null"));
}

}  // namespace

std::string ShownKey(const ReplicaTable& table, const sql::Row& row) {
  constexpr size_t kShownBytes = 40;
  std::string key;
  for (const size_t index : table.key) key += (key.empty() ? "" : ", ") + sql::ToText(row[index]);
  return Printable(key.substr(0, kShownBytes));
}

size_t PackedBytes(const ReplicaColumn& column) {
  const size_t members = column.type.values.size();
  if (column.type.family == schema::Family::kSet) return members > 32 ? 8 : (members + 7) / 8;
  const uint64_t most = column.type.family == schema::Family::kEnum ? members : column.max_bytes();
  return (std::bit_width(most) + 7) / 8;
}

bool AppendValue(const sql::Value& value, const ReplicaColumn& column, std::string* out) {
  const auto* const whole = std::get_if<int64_t>(&value);
  const auto* const real = std::get_if<double>(&value);
  const auto* const text = std::get_if<std::string>(&value);
  switch (column.type.family) {
    case schema::Family::kInteger:
    case schema::Family::kBit:
    case schema::Family::kYear:
      return whole != nullptr && AppendWhole(*whole, column.type, out);
    case schema::Family::kFloat:
      if (real == nullptr || !std::isfinite(*real)) return false;
      AppendInteger(std::bit_cast<uint64_t>(*real), 8, out);
      return true;
    case schema::Family::kDecimal:
      return (whole != nullptr || (real != nullptr && IsDecimal(*real, column))) &&
             AppendDecimal(mysql::ValueText(value, column.field), column.type, out);
    case schema::Family::kDate:
    case schema::Family::kDateTime:
    case schema::Family::kTime:
      return text != nullptr && AppendMoment(*text, column.type, out);
    case schema::Family::kEnum:
    case schema::Family::kSet:
      return text != nullptr && AppendMembers(*text, column, out);
    default:
      return text != nullptr ? AppendString(*text, column, out)
                             : AppendString(mysql::ValueText(value), column, out);
  }
}

absl::StatusOr<bool> AppendRow(const ReplicaTable& table, Lsn lsn, sql::Row* row, Misfits* misfits,
                               std::string* out) {
  const size_t nulls = out->size();
  out->append((row->size() + 7) / 8, '\0');
  for (size_t i = 0; i < row->size(); ++i) {
    const ReplicaColumn& column = table.columns[i];
    const bool is_null = std::holds_alternative<std::monostate>((*row)[i]);
    if (!is_null && AppendValue((*row)[i], column, out)) continue;
    if (!is_null || column.is_key) {
      if (!misfits->become_null) return MisfitError(table, lsn, *row, i);
      ++misfits->count;
      (*row)[i] = std::monostate();
    }
    if (column.is_key) {
      out->resize(nulls);
      return false;
    }
    (*out)[nulls + i / 8] = static_cast<char>((*out)[nulls + i / 8] | 1 << (i % 8));
  }
  return true;
}

}  // namespace sextant::replication

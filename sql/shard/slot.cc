// See slot.h.
#include "sql/shard/slot.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/base/crc32c.h"
#include "common/base/prng.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/collation/names.h"
#include "sql/collation/unicode_text.h"
#include "sql/schema/sql_reader.h"
#include "sql/schema/table.h"

namespace sextant::shard {
namespace {

Slot SlotOfBits(uint64_t bits) { return static_cast<Slot>(Prng(bits).Next() >> 48); }

sql::Value IntegerIfWhole(double real) {
  if (std::abs(real) < 0x1p63 && real == std::trunc(real)) return static_cast<int64_t>(real);
  return real;
}

std::optional<sql::Value> ParseNumber(std::string_view text) {
  if (text.find_first_not_of("0123456789+-.eE \t\n\v\f\r") != std::string_view::npos) return {};
  const absl::string_view digits(text.data(), text.size());
  if (int64_t integer = 0; absl::SimpleAtoi(digits, &integer)) return integer;
  if (double real = 0; absl::SimpleAtod(digits, &real)) return IntegerIfWhole(real);
  return std::nullopt;
}

Slot SlotOfText(std::string_view text) {
  text = text.substr(0, text.find('\0'));  // NOCASE compares no further
  if (const std::optional<sql::Value> number = ParseNumber(text)) {
    const auto* const integer = std::get_if<int64_t>(&*number);
    return SlotOfBits(integer != nullptr ? *integer
                                         : std::bit_cast<int64_t>(std::get<double>(*number)));
  }
  return SlotOfBits(Crc32c(schema::Lower(text.substr(0, text.find_last_not_of(' ') + 1))));
}

}  // namespace

std::optional<Slot> SlotOf(const sql::Value& key, sql::Collation collation) {
  if (const auto* integer = std::get_if<int64_t>(&key)) return SlotOfBits(*integer);
  if (const auto* text = std::get_if<std::string>(&key)) {
    return sql::IsUnicode(collation) ? SlotOfText(sql::FoldedText(*text, collation))
                                     : SlotOfText(*text);
  }
  if (const auto* blob = std::get_if<sql::Blob>(&key)) return SlotOfBits(Crc32c(blob->bytes));
  const auto* const real = std::get_if<double>(&key);
  if (real == nullptr || std::abs(*real) >= 1e15 || *real != std::trunc(*real)) return std::nullopt;
  return SlotOfBits(static_cast<int64_t>(*real));
}

sql::Collation SlotCollation(std::string_view name) {
  const sql::Collation collation = sql::CollationOfSqlite(name);
  return sql::IsUnicode(collation) ? collation : sql::Collation::kBinary;
}

absl::StatusOr<sql::Collation> SlotCollationIn(std::string_view table_sql,
                                               std::string_view column) {
  const std::string lower = schema::Lower(table_sql);
  const auto is_named = [&](sql::Collation one) {
    return lower.find(sql::SqliteName(one)) != std::string::npos;
  };
  if (std::ranges::none_of(sql::kUnicodeCollations, is_named)) return sql::Collation::kBinary;
  ASSIGN_OR_RETURN(const schema::Table table, schema::ReadTable(table_sql));
  const schema::Column* const key = table.Find(column);
  if (key != nullptr) return SlotCollation(key->collation);
  return absl::FailedPreconditionError(Text(table.name, " lacks its shard key ", column));
}

std::string CollationArgument(sql::Collation collation) {
  return sql::IsUnicode(collation) ? Text(", '", sql::SqliteName(collation), "'") : "";
}

sql::Value AsNumber(const sql::Value& value) {
  if (const auto* real = std::get_if<double>(&value)) return IntegerIfWhole(*real);
  const auto* const text = std::get_if<std::string>(&value);
  return text != nullptr ? ParseNumber(*text).value_or(value) : value;
}

std::optional<int64_t> NextIdIn(const Slots& slots, int64_t floor) {
  for (int64_t id = floor; id < INT64_MAX && !slots.empty();) {
    if (Has(slots, SlotOfBits(++id))) return id;
  }
  return std::nullopt;
}

std::string SlotsText(const Slots& slots) {
  std::string text;
  for (const SlotRange range : slots) {
    text += Text(text.empty() ? "" : ",", range.first, "-", range.last);
  }
  return text;
}

std::string OwnsSql(std::string_view column, const Slots& slots, sql::Collation collation) {
  return Text("sextant_shard_owns(", schema::Quoted(column), ", '", SlotsText(slots), "'",
              CollationArgument(collation), ")");
}

std::optional<Slots> ParseSlots(std::string_view text) {
  Slots slots;
  for (const absl::string_view range :
       absl::StrSplit(absl::string_view(text.data(), text.size()), ',')) {
    const std::pair<absl::string_view, absl::string_view> ends = absl::StrSplit(range, '-');
    uint32_t first = 0;
    uint32_t last = 0;
    if (!absl::SimpleAtoi(ends.first, &first) || !absl::SimpleAtoi(ends.second, &last) ||
        first > last || last > UINT16_MAX) {
      return std::nullopt;
    }
    slots.push_back({static_cast<Slot>(first), static_cast<Slot>(last)});
  }
  return slots;
}

}  // namespace sextant::shard

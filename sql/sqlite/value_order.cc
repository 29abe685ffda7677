// See value_order.h.
#include "sql/sqlite/value_order.h"

#include <sqlite3.h>

#include <algorithm>

#include "sql/collation/names.h"
#include "sql/collation/unicode_text.h"

namespace sextant::sql {
namespace {

int RankOf(const Value& value) {
  static constexpr int kRanks[] = {0, 1, 1, 2, 3};  // NULL, numbers, text, blobs
  return kRanks[value.index()];
}

// It holds every integer exactly.
long double NumberOf(const Value& value) {
  const auto* const integer = std::get_if<int64_t>(&value);
  return integer != nullptr ? static_cast<long double>(*integer) : std::get<double>(value);
}

int CompareText(std::string_view a, std::string_view b, Collation collation) {
  if (IsUnicode(collation)) return CompareUnicode(a, b, collation);
  if (collation == Collation::kNoCase) {
    const int common =
        sqlite3_strnicmp(a.data(), b.data(), static_cast<int>(std::min(a.size(), b.size())));
    return common != 0 ? common : static_cast<int>(a.size()) - static_cast<int>(b.size());
  }
  if (collation == Collation::kBinary) return a.compare(b);
  return a.substr(0, a.find_last_not_of(' ') + 1).compare(b.substr(0, b.find_last_not_of(' ') + 1));
}

}  // namespace

int CompareValues(const Value& a, const Value& b, std::string_view collation) {
  const bool is_text = std::holds_alternative<std::string>(a);
  return CompareValues(a, b, is_text ? CollationOfSqlite(collation) : Collation::kBinary);
}

int CompareValues(const Value& a, const Value& b, Collation collation) {
  if (RankOf(a) != RankOf(b) || a == Value()) return RankOf(a) - RankOf(b);
  if (const auto* text = std::get_if<std::string>(&a)) {
    return CompareText(*text, std::get<std::string>(b), collation);
  }
  if (const auto* blob = std::get_if<Blob>(&a)) {
    return blob->bytes.compare(std::get<Blob>(b).bytes);
  }
  return NumberOf(a) < NumberOf(b) ? -1 : NumberOf(a) > NumberOf(b) ? 1 : 0;
}

}  // namespace sextant::sql

// See mysql_call.h: functions of texts whose last argument is SQLite's name of a collation.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/text.h"
#include "sql/collation/names.h"
#include "sql/collation/unicode_text.h"
#include "sql/sqlite/mysql_call.h"

namespace sextant::sql::mysql_functions {
namespace {

// As in SQLite. It bounds the time of one match.
constexpr size_t kMaxPatternBytes = 50'000;

// Views of earlier releases name none.
Collation UnicodeCollationAt(const Call& call, size_t i) {
  if (i >= call.size()) return Collation::kUca900;
  return std::max(CollationOfSqlite(call.text(i)), Collation::kGeneral);
}

template <auto kChange>
Value ChangeCase(Call& call) {
  if (call.type(0) == SQLITE_BLOB) return call.value(0);
  return kChange(call.text(0), UnicodeCollationAt(call, 1));
}

Value KeyOfText(Call& call) {
  if (!call.HasRoomFor(kKeyBytesPerByte * static_cast<double>(call.text(0).size() + 1))) return {};
  return Blob{SortKey(call.text(0), UnicodeCollationAt(call, 1))};
}

// (text, pattern, escape, collation)
Value MatchLike(Call& call) {
  const std::string_view pattern = call.text(1), escape = call.text(2);
  if (pattern.size() > kMaxPatternBytes) return call.Fail(1210, "The pattern of LIKE is too long");
  if (std::ranges::count_if(escape, [](char byte) { return (byte & 0xc0) != 0x80; }) > 1) {
    return call.Fail(1210, "Incorrect arguments to ESCAPE");
  }
  return int64_t{IsLike(call.text(0), pattern, escape, UnicodeCollationAt(call, 3))};
}

// (pattern, escape, collation)
template <std::string LikeRange::*kEnd>
Value EndOfLike(Call& call) {
  return RangeOfLike(call.text(0), call.text(1), UnicodeCollationAt(call, 2)).*kEnd;
}

// Without a collation it compares bytes. The commas at the ends make trailing blanks count.
Value FindInSet(Call& call) {
  const std::string wanted = Text(call.text(0), ","), set = Text(call.text(1), ",");
  const Collation collation = UnicodeCollationAt(call, 2);
  int64_t position = 1;
  for (std::string_view rest = set; !rest.empty() && set.size() > 1; ++position) {
    const std::string_view member = rest.substr(0, rest.find(',') + 1);
    if (call.size() > 2 ? CompareUnicode(member, wanted, collation) == 0 : member == wanted)
      return position;
    rest.remove_prefix(member.size());
  }
  return 0;
}

constexpr Definition kCollatedFunctions[] = {
    {"mysql_upper", 1, ChangeCase<UpperCase>},
    {"mysql_lower", 1, ChangeCase<LowerCase>},
    {"mysql_sort_key", 2, KeyOfText},
    {"mysql_like", 4, MatchLike},
    {"mysql_like_low", 3, EndOfLike<&LikeRange::low>},
    {"mysql_like_high", 3, EndOfLike<&LikeRange::high>},
    {"mysql_find_in_set", 2, FindInSet},
};

}  // namespace

std::span<const Definition> CollatedFunctions() { return kCollatedFunctions; }

}  // namespace sextant::sql::mysql_functions

// What MySQL's Unicode collations do with texts. Indexes and shards depend on it, so no result for
// a released collation may change. Core.
//
// Each `collation` is one for which IsUnicode holds. A byte that is no part of a UTF-8 character
// counts as a character of its own.
#pragma once

#include <string>
#include <string_view>

#include "sql/collation/collation.h"

namespace sextant::sql {

// Appends the code point as UTF-8.
void AppendCode(char32_t code, std::string* text);

// Negative if `a` sorts first, and 0 if the two are equal.
int CompareUnicode(std::string_view a, std::string_view b, Collation collation);

// Keys compare as bytes as their texts do. One has at most kKeyBytesPerByte * (size + 1) bytes.
std::string SortKey(std::string_view text, Collation collation);
inline constexpr int kKeyBytesPerByte = 8;

// The same for equal texts, but for trailing blanks. Printable ASCII only becomes lower case.
std::string FoldedText(std::string_view text, Collation collation);

// LIKE, which compares character by character. `escape` is one character, or empty.
bool IsLike(std::string_view text, std::string_view pattern, std::string_view escape,
            Collation collation);
// All UTF-8 texts that are like the pattern sort between these two, which need not be UTF-8.
struct LikeRange {
  std::string low, high;
};
LikeRange RangeOfLike(std::string_view pattern, std::string_view escape, Collation collation);

std::string UpperCase(std::string_view text, Collation collation);
std::string LowerCase(std::string_view text, Collation collation);

}  // namespace sextant::sql

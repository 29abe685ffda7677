// CodeTable: a frozen table that gives some characters a list of numbers. Core.
//
// Its text is words, each about the character after that of the word before. Numbers are
// hexadecimal.
//   @41        the next character is U+0041
//   1C47.1CAA  its numbers; "-" if it has an empty list
//   1C47+3     so many further characters follow, each with a last number that is greater by one
//   1C47*3     so many further characters have the same list
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "sql/collation/collation.h"

namespace sextant::sql {

class CodeTable {
 public:
  using Numbers = std::span<const int32_t>;

  // For a Unicode collation. Each table is unpacked when it is first needed.
  static const CodeTable& Weights(Collation collation);
  static const CodeTable& Capitals(Collation collation);
  static const CodeTable& SmallLetters(Collation collation);

  explicit CodeTable(std::string_view text);

  std::optional<Numbers> Find(char32_t code) const {
    if (code / kPageSize >= pages_.size()) return std::nullopt;
    const uint32_t cell = cells_[pages_[code / kPageSize] + code % kPageSize];
    if (cell == 0) return std::nullopt;
    return Numbers(numbers_.data() + cell / kSizes, cell % kSizes);
  }
  // The only number of an ASCII character; 0 if it has none.
  int32_t OfAscii(char byte) const { return ascii_[static_cast<unsigned char>(byte)]; }

 private:
  static constexpr uint32_t kPageSize = 256, kSizes = 16;

  void Add(char32_t code, Numbers numbers);

  std::vector<uint32_t> pages_;  // offsets in cells_, whose first page is empty
  std::vector<uint32_t> cells_ = std::vector<uint32_t>(kPageSize);  // offset * kSizes + size
  std::vector<int32_t> numbers_ = {0};
  std::array<int32_t, 128> ascii_{};
};

}  // namespace sextant::sql

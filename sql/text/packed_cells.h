// The literals of many rows in one value, so that a statement binds them with one parameter. Core.
//
// The value lives only while its statement does. It holds the texts of the cells, then the end of
// each in four bytes, and then their number in four bytes. The first byte of a cell is its form.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/coding.h"

namespace sextant::sql {

// The column that numbers the rows of such a statement, from 0.
inline constexpr char kPackedRow[] = "mysql_row";

struct Cell {
  uint8_t form = 0;  // It says which expression makes the column's value of the text.
  std::string_view text;
};

class CellPacker {
 public:
  void Add(Cell cell) {
    texts_.append(1, static_cast<char>(cell.form)).append(cell.text);
    PutFixed32(&ends_, static_cast<uint32_t>(texts_.size()));
  }
  size_t bytes() const { return texts_.size() + ends_.size(); }
  std::string Finish() && {
    PutFixed32(&ends_, static_cast<uint32_t>(ends_.size() / sizeof(uint32_t)));
    return std::move(texts_.append(ends_));
  }

 private:
  std::string texts_, ends_;
};

// `packed` may be any bytes, since a client can call the function of SQL that reads it.
inline std::optional<Cell> CellAt(std::string_view packed, uint64_t index) {
  const auto from_end = [packed](uint64_t words) -> uint32_t {
    if (words > packed.size() / sizeof(uint32_t)) return 0;
    std::string_view rest = packed.substr(packed.size() - words * sizeof(uint32_t));
    uint32_t word = 0;
    return GetFixed32(&rest, &word) ? word : 0;
  };
  const uint64_t count = from_end(1);
  if (index >= count) return std::nullopt;
  const uint32_t begin = index > 0 ? from_end(count - index + 2) : 0;
  const uint32_t end = from_end(count - index + 1);
  if (begin >= end || end > packed.size()) return std::nullopt;
  return Cell{static_cast<uint8_t>(packed[begin]), packed.substr(begin + 1, end - begin - 1)};
}

// What mysql_cell(packed, index, part) returns.
enum class CellPart : uint8_t { kForm, kText, kInteger };

}  // namespace sextant::sql

// Which literals of a statement become parameters, so that statements that differ only in them
// share one translation.
//
// Each literal has a class, and a statement's shape is its text with the classes in place of the
// literals. A literal may be bound only where its translation depends on nothing but its class, and
// where SQLite treats a parameter like it. literals_test.cc tries each class with each column type.
#pragma once

#include <cstdint>
#include <string_view>

#include "frontend/dialect/tree.h"

namespace sextant::mysql {

// A DECIMAL has kDecimalClass plus its scale.
enum LiteralClass : char {
  kNeverBound,
  kIntClass,         // an integer that fits an INT
  kExactClass,       // one that a double holds
  kBigintClass,      // one that fits a BIGINT
  kDigitsClass,      // such an integer in quotes, as in id = '7'
  kNumberTextClass,  // any other number in quotes
  kDateClass,
  kCutDateClass,  // a date with something behind it
  kTextClass,
  kDecimalClass,
};
// `text`: a string's value, or a number as it was typed.
LiteralClass ClassOfLiteral(bool is_string, std::string_view text);

// These set Expr::is_bindable in a tree whose types are resolved: in a value that is written to the
// column, and in the comparisons of columns that make up a WHERE.
void MarkStoredLiterals(const Expr& value, const ColumnInfo& column);
void MarkComparedLiterals(const Expr& condition, bool keeps_flags);

// SQLite expects more rows for `done = 0` than for `done = ?`. That decides whether it sorts them
// all, or takes the first from an index. So a statement with ORDER BY keeps these in its shape.
inline bool IsFlag(std::string_view literal) { return literal == "0" || literal == "1"; }

inline const Expr& WithoutMinus(const Expr& value) {
  return value.kind == Expr::kUnary && value.text == "-" ? value.args[0] : value;
}

struct BoundLiteral {
  uint16_t number = 0;      // as Expr::literal
  bool is_integer = false;  // or it is bound as a text

  bool operator==(const BoundLiteral&) const = default;
};

}  // namespace sextant::mysql

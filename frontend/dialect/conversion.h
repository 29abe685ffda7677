// Conversion: what must be done to an operand so that SQLite compares it as MySQL does.
//
// MySQL converts operands of different types, and SQLite mostly does not. A column stays as it is
// where it can, so that its indexes serve.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "frontend/dialect/tree.h"

namespace sextant::mysql {

struct Conversion {
  enum Kind : uint8_t {
    kNone,
    kCastToNumber,   // a literal or a parameter
    kLeadingNumber,  // the number that a text or bytes begin with
    kNumericValue,   // of a date, a time, an ENUM or a hexadecimal literal
    kUnquoted,       // '5' as 5
    kFullYear,       // as FullYearOf
    kJsonValue,      // what the document holds
    kSpelling,       // as a column of `type` stores it
    kDateOfText,     // likewise, and the zero date for a string that is no date
    kTimeOfToday,    // a TIME as a DATETIME
    kSeconds,        // of a TIME
    kCastToText,
    kCastToBytes,
  };
  Kind kind = kNone;
  std::string_view type;       // of kSpelling and the two after it
  std::string_view collation;  // SQLite's name for it; empty: SQLite chooses the right one

  bool operator==(const Conversion&) const = default;
};

// The left operand decides the collation. That of IN, BETWEEN and CASE faces several others.
enum class Side : uint8_t { kLeft, kLeftOfList, kRight };

struct ConversionOptions {
  bool has_mysql_semantics = false;
  bool is_stock = false;  // only SQLite's own functions may be called
  sql::Collation of_literals = sql::Collation::kGeneral;  // and of other texts from no column
};

// Both have their types resolved, and neither is a row.
Conversion ConversionOf(const Expr& operand, const Expr& other, Side side,
                        ConversionOptions options);

// The year that a literal below 100 stands for beside a YEAR column.
std::optional<int> FullYearOf(const Expr& literal);

// A text literal or a parameter.
inline bool IsGiven(const Expr& expr) {
  return expr.kind == Expr::kText || expr.kind == Expr::kParameter;
}

}  // namespace sextant::mysql

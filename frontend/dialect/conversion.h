// Conversion: what a place wants of a value, and what a comparison wants of its operands.
//
// MySQL converts operands of different types, and SQLite mostly does not. A column stays as it is
// where it can, so that its indexes serve. coercion.h has the SQL for each conversion.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "frontend/dialect/tree.h"

namespace sextant::mysql {

// A text that is read as a number of this kind fails no write.
inline constexpr std::string_view kUnchecked = "unchecked";
// The `type` of a condition of IF or CASE.
inline constexpr std::string_view kOfChoice = "choice";

struct Conversion {
  enum Kind : uint8_t {
    kNone,
    kNumber,
    kOperand,  // a number, or a text that SQLite reads as one; `type`: as for schema::CheckNumber
    kInteger,
    kEvenRounding,  // of a double, which may be too large for an integer
    kTruth,
    kString,  // a text or bytes, or an integer, as the argument of a function
    kDate,    // the argument of a function of dates
    kTime,
    kInJson,
    kBranch,  // a value of the type `common`
    kKey,     // it is grouped by, or the least or greatest is taken
    kOrder,   // it is sorted by
    // The same for a function that knows no collations.
    kKeyByBytes,
    kOrderByBytes,
    // Only in comparisons:
    kByColumn,        // a parameter, of which the column makes a number
    kCastToNumber,    // a literal or a parameter
    kUnquoted,        // '5' as 5
    kFullYear,        // as FullYearOf
    kJsonValue,       // what the document holds
    kSpelling,        // as a column of `type` stores it
    kSpellingInList,  // likewise, and the zero date for a literal that is no date
    kSeconds,         // of a TIME
    kCastToText,
    kCastToBytes,
  };
  Kind kind = kNone;
  std::string_view type;
  std::string_view collation;  // SQLite's name for it; empty: SQLite chooses the right one
  ValueType common;

  bool operator==(const Conversion&) const = default;
};

// The left operand decides the collation. That of IN, BETWEEN and CASE faces several others.
enum class Side : uint8_t { kLeft, kLeftOfList, kRight, kInList };

struct ConversionOptions {
  bool has_mysql_semantics = false;
  bool is_stock = false;  // only SQLite's own functions may be called
  sql::Collation of_literals = sql::Collation::kGeneral;  // and of other texts from no column
  bool is_strict = false;  // a value that cannot be converted fails the statement
  uint32_t modes = 0;      // of sql_mode.h
};

// Both have their types resolved, and neither is a row.
Conversion ConversionOf(const Expr& operand, const Expr& other, Side side,
                        ConversionOptions options);

// The year that a literal below 100 stands for beside a YEAR column.
std::optional<int> FullYearOf(const Expr& literal);

// SQLite's functions and operators make texts of bytes.
inline bool IsSurelyBlob(const Expr& expr) {
  return expr.column != nullptr || expr.kind == Expr::kBlob || expr.kind == Expr::kHex;
}

// A text literal or a parameter.
inline bool IsGiven(const Expr& expr) {
  return expr.kind == Expr::kText || expr.kind == Expr::kParameter;
}

}  // namespace sextant::mysql

// Coercion: the SQL around a value that gives it the type which its place needs.
//
// SQLite's value of an expression has the storage class of its MySQL type: a number, a text, or the
// text of a date with the digits of its type. Bytes may be a text or a BLOB. Every operand,
// argument, branch and key is written with a Conversion (SqlWriter::As), which keeps that so.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "frontend/dialect/conversion.h"
#include "frontend/dialect/tree.h"

namespace sextant::mysql {

struct Coercion {
  std::string before, after;
  std::string again;         // if there is any, the value is written once more, and then this
  bool hides_value = false;  // `before` stands for it
  // A parameter is checked to be a number or a date of this kind before the statement runs.
  std::string_view demand;
  absl::Status error;

  bool is_empty() const { return before.empty() && after.empty(); }
  // Whether the value is an argument, and so needs no parentheses of its own.
  bool is_argument() const {
    return after.starts_with(',') || after.starts_with(')') || after.starts_with(" AS ");
  }
  void Wrap(std::string_view open, std::string_view close);
};

// The value has its type resolved.
Coercion CoercionOf(const Expr& value, const Conversion& wanted, ConversionOptions options);

// What follows the other arguments of a function of dates: the rules by which it reads `values`.
std::string RulesOfDates(std::span<const Expr> values, ConversionOptions options);

}  // namespace sextant::mysql

// Decimal: exact arithmetic for DECIMAL values, which SQLite stores as integers and doubles.
//
// A double stands for the shortest decimal number that rounds to it. That is the number that was
// stored if it had at most 15 significant digits.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sql/request/value.h"

namespace sextant::sql {

class Decimal {
 public:
  Decimal() = default;
  // Of a text, the number that it begins with.
  explicit Decimal(const Value& value);

  bool is_zero() const { return digits_ == 0 && !has_overflowed_; }

  // `operation`: one of + - * / %. The divisor must not be zero.
  void Apply(char operation, Decimal other);
  // To so many digits after the point; half away from zero, or toward zero.
  void Round(int64_t scale, bool truncates = false);

  // Nullopt if neither an integer nor a double holds it. A quotient is rounded to fit.
  std::optional<Value> ToValue() const;
  std::string ToText(int scale) const;
  // Without any loss.
  std::string Save() const;
  static Decimal Load(std::string_view saved);

 private:
  __extension__ using Wide = __int128;

  void Parse(const std::string& text);
  void Normalize();
  int CountDigits() const;
  void LowerExponent(int exponent);

  Wide digits_ = 0;  // times 10^exponent_
  int exponent_ = 0;
  bool is_exact_ = true;
  bool has_overflowed_ = false;
};

}  // namespace sextant::sql

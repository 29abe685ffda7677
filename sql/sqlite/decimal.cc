// See decimal.h.
#include "sql/sqlite/decimal.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdlib>

#include "common/base/text.h"

namespace sextant::sql {
namespace {

constexpr int kDoubleDigits = 15;
constexpr int kQuotientDigits = 19;
constexpr int kMaxDigits = 37;
constexpr int kMaxExponent = 400;

}  // namespace

Decimal::Decimal(const Value& value) {
  if (const auto* const whole = std::get_if<int64_t>(&value)) {
    digits_ = *whole;
  } else if (const auto* const real = std::get_if<double>(&value)) {
    char text[32];
    Parse(std::string(
        text, std::to_chars(text, std::end(text), *real, std::chars_format::scientific).ptr));
    is_exact_ = CountDigits() <= kDoubleDigits;
    has_overflowed_ = !std::isfinite(*real);
  } else {
    Parse(sql::ToText(value));
  }
}

void Decimal::Parse(const std::string& text) {
  const char* at = text.c_str();
  while (*at == ' ') ++at;
  const bool is_negative = *at == '-';
  if (is_negative || *at == '+') ++at;
  int count = 0;
  for (bool is_fraction = false; (*at >= '0' && *at <= '9') || (*at == '.' && !is_fraction); ++at) {
    if (*at == '.') {
      is_fraction = true;
    } else if (count < kMaxDigits) {
      digits_ = digits_ * 10 + (*at - '0');
      if (digits_ != 0) ++count;
      if (is_fraction) --exponent_;
    } else if (!is_fraction) {
      ++exponent_;
    }
  }
  int64_t exponent = exponent_;
  if (*at == 'e' || *at == 'E')
    exponent += std::clamp<int64_t>(std::strtoll(at + 1, nullptr, 10), -kMaxExponent, kMaxExponent);
  exponent_ = static_cast<int>(std::clamp<int64_t>(exponent, -kMaxExponent, kMaxExponent));
  if (is_negative) digits_ = -digits_;
  Normalize();
}

void Decimal::Normalize() {
  if (digits_ == 0) exponent_ = 0;
  for (; digits_ != 0 && digits_ % 10 == 0; ++exponent_) digits_ /= 10;
  has_overflowed_ |= CountDigits() > kMaxDigits || std::abs(exponent_) > kMaxExponent;
}

int Decimal::CountDigits() const {
  int count = 0;
  for (Wide rest = digits_; rest != 0; rest /= 10) ++count;
  return count;
}

void Decimal::LowerExponent(int exponent) {
  if (digits_ == 0) exponent_ = exponent;
  for (; exponent_ > exponent && !has_overflowed_; --exponent_) {
    has_overflowed_ = __builtin_mul_overflow(digits_, 10, &digits_);
  }
}

void Decimal::Apply(char operation, Decimal other) {
  if (operation == '/') {
    const int missing = std::min(other.CountDigits() + kQuotientDigits, kMaxDigits) - CountDigits();
    LowerExponent(exponent_ - std::max(missing, 0));
  } else if (operation != '*') {
    LowerExponent(std::min(exponent_, other.exponent_));
    other.LowerExponent(exponent_);
  }
  is_exact_ &= other.is_exact_;
  has_overflowed_ |= other.has_overflowed_;
  if (has_overflowed_) return;
  if (operation == '*') {
    has_overflowed_ = __builtin_mul_overflow(digits_, other.digits_, &digits_);
    exponent_ += other.exponent_;
  } else if (operation == '/') {
    is_exact_ = false;
    digits_ /= other.digits_;
    exponent_ -= other.exponent_;
  } else if (operation == '%') {
    digits_ %= other.digits_;
  } else {
    has_overflowed_ = __builtin_add_overflow(
        digits_, operation == '+' ? other.digits_ : -other.digits_, &digits_);
  }
  // Room for the next product.
  if (!is_exact_)
    Round(CountDigits() > kQuotientDigits ? kQuotientDigits - CountDigits() - exponent_
                                          : kMaxExponent);
  if (exponent_ != 0) Normalize();
}

void Decimal::Round(int64_t scale, bool truncates) {
  const int exponent = -static_cast<int>(std::clamp<int64_t>(scale, -kMaxExponent, kMaxExponent));
  int dropped = 0;
  for (; exponent_ < exponent; ++exponent_, digits_ /= 10) dropped = static_cast<int>(digits_ % 10);
  if (!truncates) digits_ += dropped / 5;
}

std::optional<Value> Decimal::ToValue() const {
  if (has_overflowed_) return std::nullopt;
  Decimal number = *this;
  if (exponent_ != 0) number.Normalize();
  if (Decimal whole = number; whole.exponent_ >= 0) {
    whole.LowerExponent(0);
    const auto narrow = static_cast<int64_t>(whole.digits_);
    if (!whole.has_overflowed_ && narrow == whole.digits_) return narrow;
    number.Normalize();
  }
  const int excess = number.CountDigits() - kDoubleDigits;
  // Only the fraction of a quotient may be cut short.
  if (excess > 0 && (is_exact_ || number.exponent_ + excess > 0)) return std::nullopt;
  if (excess > 0) number.Round(-number.exponent_ - excess);
  const std::string text = Text(static_cast<int64_t>(number.digits_), "e", number.exponent_);
  double real = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), real).ec != std::errc())
    return std::nullopt;
  return real;
}

std::string Decimal::ToText(int scale) const {
  Decimal number = *this;
  number.Round(scale);
  std::string text(number.exponent_ + scale, '0');
  for (Wide rest = number.digits_; rest != 0; rest /= 10) {
    text.push_back(static_cast<char>('0' + std::abs(static_cast<int>(rest % 10))));
  }
  text.resize(std::max<size_t>(number.digits_ == 0 ? 0 : text.size(), scale + 1), '0');
  if (scale > 0) text.insert(scale, ".");
  if (number.digits_ < 0) text.push_back('-');
  return {text.rbegin(), text.rend()};
}

std::string Decimal::Save() const {
  if (has_overflowed_) return "!";
  return Text(is_exact_ ? "=" : "~", ToText(std::max(-exponent_, 0)));
}

Decimal Decimal::Load(std::string_view saved) {
  Decimal number;
  if (!saved.empty()) number.Parse(std::string(saved.substr(1)));
  number.is_exact_ = saved.starts_with('=');
  number.has_overflowed_ |= saved.starts_with('!');
  return number;
}

}  // namespace sextant::sql

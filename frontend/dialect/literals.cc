// See literals.h.
#include "frontend/dialect/literals.h"

#include <algorithm>
#include <initializer_list>
#include <span>
#include <string>

#include "frontend/dialect/schema.h"
#include "sql/schema/stored_value.h"
#include "sql/schema/time_scanner.h"

namespace sextant::mysql {
namespace {

bool IsOperator(const Expr& expr, std::initializer_list<std::string_view> names) {
  return (expr.kind == Expr::kBinary || expr.kind == Expr::kUnary) &&
         std::ranges::count(names, expr.text) > 0;
}

bool HasClass(const Expr& expr) {
  return expr.literal != 0 && ClassOfLiteral(expr.kind == Expr::kText, expr.text) != kNeverBound;
}

LiteralClass ClassOfText(std::string_view text) {
  if (schema::IsNumberText(text)) return kNumberTextClass;
  const std::optional<schema::ScannedTime> time = schema::ScanDateTime(text);
  return !time.has_value() ? kTextClass : time->is_cut ? kCutDateClass : kDateClass;
}

}  // namespace

LiteralClass ClassOfLiteral(bool is_string, std::string_view text) {
  constexpr size_t kIntDigits = 9, kExactDigits = schema::kExactDigits, kBigintDigits = 18;
  const size_t size = text.size(), other = text.find_first_not_of("0123456789");
  const bool is_integer = size > 0 && size <= kBigintDigits && other == std::string_view::npos;
  if (is_string && text.find('\0') != std::string_view::npos) return kNeverBound;  // it has a slot
  if (is_string) return is_integer ? kDigitsClass : ClassOfText(text);
  if (is_integer)
    return size <= kIntDigits ? kIntClass : size <= kExactDigits ? kExactClass : kBigintClass;
  // Only as a literal does -0.0 keep its sign.
  const bool is_decimal = size <= kExactDigits && text.find_first_of("eE") == std::string::npos &&
                          text.find_first_not_of("0.") != std::string_view::npos;
  return is_decimal ? static_cast<LiteralClass>(kDecimalClass + size - other - 1) : kNeverBound;
}

void MarkStoredLiterals(const Expr& value, const ColumnInfo& column) {
  if (!column.takes_parameters) return;
  value.is_bindable = HasClass(value);
  if (!IsOperator(value, {"+", "-", "*"})) return;
  for (const Expr& operand : value.args) MarkStoredLiterals(operand, column);
}

void MarkComparedLiterals(const Expr& condition, bool keeps_flags) {
  if (IsOperator(condition, {"AND", "OR", "NOT"})) {
    for (const Expr& operand : condition.args) MarkComparedLiterals(operand, keeps_flags);
    return;
  }
  const bool is_order =
      condition.kind == Expr::kBetween || IsOperator(condition, {"<", "<=", ">", ">="});
  if (!is_order && condition.kind != Expr::kIn && !IsOperator(condition, {"=", "<>"})) return;
  const Expr& column = condition.args[0];
  const std::span<const Expr> values = std::span(condition.args).subspan(1);
  // Beside a YEAR, 26 is 2026.
  if (column.column == nullptr || !column.column->takes_parameters ||
      column.column->type.starts_with("year") || !std::ranges::all_of(values, HasClass)) {
    return;
  }
  for (const Expr& value : values) {
    if (keeps_flags && IsFlag(value.text)) continue;
    // Some numbers are dates. A DECIMAL is bound within a sum, in which a router sees no key.
    const LiteralClass kind = ClassOfLiteral(value.kind == Expr::kText, value.text);
    value.is_bindable = column.type.is_date() ? kind == kDateClass || kind == kCutDateClass
                                              : is_order || kind < kDecimalClass;
  }
}

}  // namespace sextant::mysql

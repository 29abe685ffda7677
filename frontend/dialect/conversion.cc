// See conversion.h. tests/compat/differential/comparisons.py checks every pair of types.
#include "frontend/dialect/conversion.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "frontend/dialect/functions.h"
#include "frontend/dialect/literals.h"
#include "frontend/dialect/types.h"
#include "sql/collation/names.h"
#include "sql/schema/stored_value.h"

namespace sextant::mysql {
namespace {

constexpr std::string_view kWidestDateTime = "datetime(6)";

// What two operands are compared as.
enum class Domain : uint8_t { kAsGiven, kJson, kNumber, kDateTime, kTime, kText, kBytes };

bool IsColumnOf(const Expr& expr, std::string_view type) {
  return expr.column != nullptr && expr.column->type.starts_with(type);
}

double LeadingNumber(std::string_view text) {
  double number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return std::isfinite(number) ? number : 0;
}

// Such as 20260131.
bool IsDateAsNumber(const Expr& expr) {
  if (expr.kind != Expr::kNumber) return false;
  static const schema::ColumnType kType = schema::ParseColumnType(kWidestDateTime);
  return schema::StoredValue(LeadingNumber(expr.text), kType, "").ok();
}

// Whether it is a column that stores each value in one form, which the other side must take.
bool HasOwnSpelling(const Expr& expr, const Expr& other) {
  const ValueType own = expr.type, theirs = other.type;
  if (expr.column == nullptr) return false;
  if (own.is_date())
    return theirs.is_number() ? IsDateAsNumber(other) : theirs.kind != ValueType::kTime;
  if (own.kind == ValueType::kTime) return !theirs.is_number() && !theirs.is_date();
  if (IsColumnOf(expr, "bit")) return theirs.kind == ValueType::kUnknown;  // drivers bind bytes
  return expr.column->type == "uuid" && other.column == nullptr;
}

// MySQL's rules, in their order. A parameter takes the type of the other side.
Domain DomainOf(const Expr& a, const Expr& b) {
  const auto has = [&](ValueType::Kind kind) { return a.type.kind == kind || b.type.kind == kind; };
  const auto is_arithmetic = [](const Expr& e) { return e.kind == Expr::kBinary && IsNumeric(e); };
  const auto is_string = [](const Expr& e) {
    return e.type.is_string() || e.kind == Expr::kParameter || e.type.is_parameter();
  };
  if (has(ValueType::kNull)) return Domain::kAsGiven;
  if (has(ValueType::kJson)) return Domain::kJson;
  if (a.type.is_number() || b.type.is_number()) return Domain::kNumber;
  if (a.type.is_date() || b.type.is_date()) return Domain::kDateTime;
  if (has(ValueType::kTime)) return Domain::kTime;
  if (is_arithmetic(a) || is_arithmetic(b)) return Domain::kNumber;
  if (!is_string(a) || !is_string(b)) return Domain::kAsGiven;
  if (has(ValueType::kText) || (a.type.is_parameter() && b.type.is_parameter()))
    return Domain::kText;
  return has(ValueType::kBytes) ? Domain::kBytes : Domain::kAsGiven;
}

Conversion::Kind ToNumber(const Expr& operand, const Expr& other) {
  const ValueType type = operand.type;
  if (IsColumnOf(other, "year") && FullYearOf(operand).has_value()) return Conversion::kFullYear;
  // A router knows the shard of a literal or a parameter, and not that of a sum.
  if (operand.kind == Expr::kText &&
      ClassOfLiteral(/*is_string=*/true, operand.text) == kDigitsClass)
    return Conversion::kUnquoted;
  if (operand.kind == Expr::kParameter) return Conversion::kByColumn;
  return type.is_number() ? Conversion::kNone : Conversion::kNumber;
}

bool IsFromJson(const Expr& expr) {
  if (expr.kind == Expr::kBinary) return expr.text == "->>";
  if (expr.kind != Expr::kCall) return false;
  return expr.text.starts_with("JSON") || (!expr.args.empty() && IsFromJson(expr.args[0]));
}

bool IsFromColumn(const Expr& expr) {
  return expr.kind == Expr::kColumn || std::ranges::any_of(expr.args, IsFromColumn);
}

// The collation that MySQL compares two strings by. That of a column prevails over a literal's.
sql::Collation CommonCollation(const Expr& left, const Expr& right, ConversionOptions options) {
  if (right.kind == Expr::kCollate) return CollationOf(right.type);
  const auto yields = [](const Expr& expr, const Expr& other) {
    if (expr.kind == Expr::kBlob || expr.kind == Expr::kHex) return IsFromColumn(other);
    return expr.type.collation == ValueType::kMindsCase && other.kind == Expr::kColumn &&
           IsFromJson(expr);
  };
  ValueType common;
  if (!yields(left, right)) AddCollation(left.type, &common);
  if (!yields(right, left)) AddCollation(right.type, &common);
  return CollationOf(common, options.of_literals);
}

// SQLite takes the collation of the first column among the two, and in a list that of the left.
std::string_view CollationToName(const Expr& left, const Expr& right, Side side,
                                 ConversionOptions options) {
  if (side >= Side::kRight || left.kind == Expr::kCollate) return {};
  const sql::Collation wanted = CommonCollation(left, right, options);
  const Expr& chooser = left.kind != Expr::kColumn && side == Side::kLeft ? right : left;
  // A COLLATE within the other side would prevail.
  const Expr& other = &chooser == &left ? right : left;
  const bool is_chosen =
      chooser.kind == Expr::kColumn && !chooser.type.is_of_view &&
      chooser.type.collation != ValueType::kOfLiteral && wanted == CollationOf(chooser.type) &&
      (other.args.empty() || wanted == CollationOf(other.type, options.of_literals));
  return is_chosen ? std::string_view() : sql::SqliteName(wanted);
}

Conversion ToText(const Expr& operand, const Expr& other, Side side, ConversionOptions options) {
  const bool is_binary_of_other_type = operand.kind == Expr::kUnary && operand.text == "BINARY" &&
                                       operand.args[0].type.kind != ValueType::kText;
  const bool is_text = operand.type.kind == ValueType::kText && !is_binary_of_other_type;
  return {.kind = is_text ? Conversion::kNone : Conversion::kCastToText,
          .collation = CollationToName(operand, other, side, options)};
}

Conversion ToSpelling(std::string_view type, Side side) {
  return {side == Side::kInList ? Conversion::kSpellingInList : Conversion::kSpelling, type};
}

Conversion InDomain(Domain domain, const Expr& operand, const Expr& other, Side side,
                    ConversionOptions options) {
  switch (domain) {
    case Domain::kJson:
      if (operand.type.kind == ValueType::kJson || operand.type.kind == ValueType::kBoolean)
        return {Conversion::kJsonValue};
      return {.collation =
                  operand.type.kind == ValueType::kText && !IsGiven(operand) ? "BINARY" : ""};
    case Domain::kNumber:
      return {ToNumber(operand, other),
              IsGiven(operand) && IsColumnOf(other, "decimal") ? "DECIMAL" : ""};
    case Domain::kDateTime:
      return ToSpelling(kWidestDateTime, side);
    case Domain::kTime:
      return {Conversion::kSeconds};
    case Domain::kText:
      return ToText(operand, other, side, options);
    case Domain::kBytes:
      return {IsSurelyBlob(operand) ? Conversion::kNone : Conversion::kCastToBytes};
    case Domain::kAsGiven:
      break;
  }
  return {};
}

}  // namespace

Conversion ConversionOf(const Expr& operand, const Expr& other, Side side,
                        ConversionOptions options) {
  const bool has_semantics = options.has_mysql_semantics;
  // A column of the database converts a text by itself, but not from within a list.
  const bool is_converted = other.column != nullptr && side != Side::kLeftOfList;
  if (IsGiven(operand) && !is_converted && !IsColumnOf(other, "year") && IsNumeric(other) &&
      (has_semantics || other.type.is_number() || other.kind == Expr::kBinary)) {
    return {Conversion::kCastToNumber};  // SQLite compiles a long list of sums in quadratic time
  }
  if (!has_semantics) {
    const bool is_number = operand.kind == Expr::kHex && other.type.is_number();
    return {is_number ? Conversion::kOperand : Conversion::kNone};
  }
  if (operand.type.kind == ValueType::kUnknown && operand.kind == Expr::kCall && IsNumeric(operand))
    return {Conversion::kNumber};
  const Domain domain = DomainOf(operand, other);
  const bool needs_own_function =
      domain == Domain::kJson || domain == Domain::kDateTime || domain == Domain::kTime;
  if (needs_own_function && options.is_stock) return {};
  if (domain == Domain::kJson || operand.type.kind == ValueType::kNull)
    return InDomain(domain, operand, other, side, options);
  // A query compares a number that is no date as a number.
  if (options.is_strict && operand.kind == Expr::kNumber && other.column != nullptr &&
      other.type.is_date())
    return ToSpelling(other.column->type, side);
  const bool yields = HasOwnSpelling(other, operand);
  if (HasOwnSpelling(operand, other) && (side < Side::kRight || !yields)) return {};
  if (!yields || options.is_stock) return InDomain(domain, operand, other, side, options);
  if (operand.column != nullptr && operand.column->type == other.column->type) return {};
  return ToSpelling(other.column->type, side);
}

std::optional<int> FullYearOf(const Expr& literal) {
  const bool is_string = literal.kind == Expr::kText || literal.kind == Expr::kBlob;
  double number = -1;
  if (is_string && literal.text.find_first_of("0123456789") == std::string::npos) return {};
  if (is_string || literal.kind == Expr::kNumber) number = LeadingNumber(literal.text);
  number = literal.type.kind == ValueType::kDouble ? std::trunc(number) : std::round(number);
  if (literal.kind == Expr::kBoolean) number = literal.text == "TRUE" ? 1 : 0;
  if (literal.kind == Expr::kHex && literal.text.size() == 1)
    number = static_cast<unsigned char>(literal.text[0]);
  const bool is_year_zero = number == 0 && (!is_string || literal.text == "0000");
  if (number < 0 || number > 99 || is_year_zero) return std::nullopt;
  return static_cast<int>(number) + (number < 70 ? 2000 : 1900);
}

}  // namespace sextant::mysql

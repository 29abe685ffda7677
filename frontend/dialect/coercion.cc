// See coercion.h. tests/compat/mysql_expressions_test.py checks every type in every place.
#include "frontend/dialect/coercion.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/base/text.h"
#include "frontend/dialect/functions.h"
#include "frontend/dialect/parameters.h"
#include "frontend/dialect/printer.h"
#include "frontend/dialect/sql_mode.h"
#include "frontend/dialect/types.h"
#include "sql/collation/names.h"
#include "sql/schema/sql_reader.h"
#include "sql/schema/stored_value.h"
#include "sql/schema/time_scanner.h"

namespace sextant::mysql {
namespace {

constexpr int64_t kMaxMembers = 120;  // SQLite's functions take 127 arguments

bool NamesColumnOfIndexedExpression(const Expr& expr) {
  return (expr.column != nullptr && expr.column->is_in_indexed_expression) ||
         std::ranges::any_of(expr.args, NamesColumnOfIndexedExpression);
}

class Coercer {
 public:
  Coercer(const Expr& value, ConversionOptions options)
      : value_(value),
        type_(value.type),
        options_(options),
        has_functions_(options.has_mysql_semantics && !options.is_stock) {}

  Coercion Run(const Conversion& wanted) {
    Convert(wanted);
    if (!wanted.collation.empty()) Collate(wanted.collation);
    return std::move(sql_);
  }

 private:
  void Convert(const Conversion& wanted) {
    const std::string_view kind = wanted.type.empty() ? "DOUBLE" : wanted.type;
    switch (wanted.kind) {
      case Conversion::kNone:
        return;
      case Conversion::kOperand:
        return Operand(kind);
      case Conversion::kNumber:
        return Number(kind);
      case Conversion::kInteger:
        return Integer();
      case Conversion::kEvenRounding:
        return sql_.Wrap("mysql_round(", ", 0, 1)");
      case Conversion::kTruth:
        return Truth(wanted.type);
      case Conversion::kString:
        return String();
      case Conversion::kDate:
        return Date();
      case Conversion::kTime:
        return Time();
      case Conversion::kInJson:
        return InJson();
      case Conversion::kBranch:
        return Branch(wanted.common);
      case Conversion::kKey:
        return Key();
      case Conversion::kOrder:
        return Order(/*is_by_bytes=*/false);
      case Conversion::kOrderByBytes:
        return Order(/*is_by_bytes=*/true);
      case Conversion::kKeyByBytes:
        return KeyByBytes();
      default:
        return Comparand(wanted);
    }
  }

  void Comparand(const Conversion& wanted) {
    switch (wanted.kind) {
      case Conversion::kByColumn:
        sql_.demand = "DECIMAL";
        return;
      case Conversion::kCastToNumber:
        CheckText("DOUBLE");
        return sql_.Wrap("CAST(", " AS NUMERIC)");
      case Conversion::kUnquoted:
        return Replace(value_.text);
      case Conversion::kFullYear:
        return Replace(Text(FullYearOf(value_).value_or(0)));
      case Conversion::kJsonValue:
        return JsonValue();
      case Conversion::kSpelling:
      case Conversion::kSpellingInList:
        return Spelling(wanted.type, wanted.kind == Conversion::kSpellingInList);
      case Conversion::kSeconds:
        return sql_.Wrap("mysql_extract('TIME_TO_SEC', ", Text(", 0", Rules(), ")"));
      case Conversion::kCastToText:
        return sql_.Wrap("CAST(", " AS TEXT)");
      default:
        return sql_.Wrap("CAST(", " AS BLOB)");
    }
  }

  void Replace(std::string_view sql) {
    sql_.before = sql;
    sql_.hides_value = true;
  }
  void Collate(std::string_view name) { sql_.Wrap("", Text(" COLLATE ", name)); }
  std::string Rules() const { return RulesOfDates({&value_, 1}, options_); }

  // What follows the "(" in the type of an ENUM or SET column. Empty: it is none.
  std::string_view Members(std::string_view begin) const {
    const bool is_it =
        has_functions_ && value_.column != nullptr && value_.column->type.starts_with(begin);
    return is_it ? std::string_view(value_.column->type).substr(begin.size()) : "";
  }

  // An ENUM as the position of its value, and a SET as its bits. False: it is neither.
  bool Position() {
    const std::string_view of_enum = Members("enum("), of_set = Members("set(");
    if (std::ranges::count(of_enum, ',') >= kMaxMembers) {
      sql_.error =
          schema::Unsupported("the order of an ENUM with so many values", "use CAST(... AS CHAR)");
    }
    if (!of_enum.empty()) sql_.Wrap("nullif(mysql_field(", Text(", ", of_enum, ", 0)"));
    if (!of_set.empty()) sql_.Wrap("mysql_set_bits(", Text(", ", of_set));
    return !of_enum.empty() || !of_set.empty();
  }

  // A strict write fails for a text that is no number.
  void CheckText(std::string_view kind) {
    if (!options_.is_strict || kind == kUnchecked) return;
    if (value_.kind == Expr::kParameter) {
      sql_.demand = type_.is_variable ? "DOUBLE" : "DECIMAL";
    } else if (value_.kind != Expr::kText || !schema::IsNumberText(value_.text) ||
               !schema::CheckNumber(value_.text, kind).ok()) {
      sql_.Wrap("mysql_numeric(", Text(", '", kind, "')"));
    }
  }

  bool MayBeText() const {
    return type_.is_string() || type_.kind == ValueType::kJson || type_.is_parameter();
  }

  // True: it may still be a text, of which SQLite's operators read the number that it begins with.
  bool ToOperand(std::string_view kind) {
    if (value_.kind == Expr::kHex && value_.text.size() <= sizeof(int64_t)) {
      uint64_t number = 0;
      for (const char byte : value_.text) number = number << 8 | static_cast<uint8_t>(byte);
      Replace(Text(number));
      return false;
    }
    if (!options_.has_mysql_semantics || Position()) return false;
    if (type_.is_date() || type_.kind == ValueType::kTime) {
      sql_.Wrap("(replace(replace(replace(",
                Text(", ':', ''), ' ', ''), '", type_.is_date() ? "-" : ":", "', '') + 0)"));
    }
    if (type_.kind == ValueType::kJson) sql_.Wrap("(", " ->> '$')");
    if (MayBeText()) CheckText(kind);
    return MayBeText();
  }
  void Operand(std::string_view kind) { ToOperand(kind); }

  // Only the number 0 of a document is false, except that a choice makes a number of it first.
  void Truth(std::string_view place) {
    if (!has_functions_) return;
    if (type_.kind != ValueType::kJson || place == kOfChoice) return Operand("DOUBLE");
    JsonValue();
    sql_.Wrap("(", " <> 0)");
  }

  void Number(std::string_view kind) {
    const bool is_unsure = options_.has_mysql_semantics && type_.kind == ValueType::kUnknown &&
                           value_.kind == Expr::kCall && IsNumeric(value_);
    if (ToOperand(kind) || is_unsure) sql_.Wrap("(", " + 0)");
  }

  // MySQL cuts a text, and rounds a double to the even neighbour.
  void Integer() {
    const bool may_be_text = ToOperand(type_.kind == ValueType::kJson ? "DOUBLE" : "INTEGER");
    if (!has_functions_) return;
    if (may_be_text && type_.is_string()) return sql_.Wrap("CAST(", " AS INTEGER)");
    const bool is_double = type_.kind == ValueType::kDouble || type_.kind == ValueType::kJson;
    if (is_double) sql_.Wrap("mysql_round(", ", 0, 1)");
    if (is_double || type_.scale > 0 || type_.is_open) sql_.Wrap("mysql_integer(", ", 0)");
  }

  // The functions of texts take an integer for its digits.
  void String() {
    if (value_.kind == Expr::kNumber && type_.kind == ValueType::kDecimal)
      return Replace(Text("'", value_.text[0] == '.' ? "0" : "", value_.text, "'"));
    if (!has_functions_) return;
    if (type_.kind == ValueType::kBytes && !IsSurelyBlob(value_))
      return sql_.Wrap("CAST(", " AS BLOB)");
    const bool is_shortest =
        type_.kind == ValueType::kDouble || (type_.is_number() && type_.is_open);
    if (is_shortest || type_.scale > 0 || type_.kind == ValueType::kDecimal)
      sql_.Wrap("mysql_text(", Text(", ", is_shortest ? -1 : int{type_.scale}, ")"));
  }

  // The functions of dates read texts and numbers. A TIME is that time of today.
  void Date() {
    if (options_.is_stock) return;
    if (type_.kind == ValueType::kTime) sql_.Wrap("mysql_add_time(CURRENT_DATE, ", ", 1)");
    if (type_.kind == ValueType::kJson) sql_.Wrap("mysql_json_unquote(", ")");
  }

  void Time() {
    if (options_.is_stock) return;
    if (type_.kind == ValueType::kDate && has_functions_) sql_.Wrap("(", " || ' 00:00:00')");
    if (type_.kind == ValueType::kJson) sql_.Wrap("mysql_json_unquote(", ")");
  }

  void InJson() {
    if (type_.kind == ValueType::kBoolean)
      return sql_.Wrap("json(CASE ", " WHEN 1 THEN 'true' WHEN 0 THEN 'false' END)");
    if (has_functions_ && type_.kind == ValueType::kBytes)
      sql_.error = schema::Unsupported("a binary value within JSON", "use HEX()");
    if (has_functions_ && (type_.kind == ValueType::kDateTime || type_.kind == ValueType::kTime))
      return sql_.Wrap("mysql_text(", ", 6)");
    if (type_.kind == ValueType::kDouble || type_.is_open) return;
    String();
    if (type_.kind == ValueType::kJson || type_.kind == ValueType::kDecimal)
      sql_.Wrap("json(", ")");
  }

  void JsonValue() {
    if (type_.kind == ValueType::kBoolean) InJson();
    sql_.Wrap("mysql_json_comparand(json(", "), 1)");
  }

  // One of the values of a choice or a UNION, as the type that they have in common.
  void Branch(ValueType common) {
    if (type_.kind == ValueType::kNull) return;
    if (common.is_string()) return StringBranch(common);
    if (!has_functions_ || common.kind == ValueType::kUnknown) return;
    if (common.is_number()) {
      if (!type_.is_parameter()) return;
      CheckText("DECIMAL");
      return common.kind == ValueType::kDecimal ? sql_.Wrap("mysql_exact(NULL, '', ", ")")
                                                : sql_.Wrap("CAST(", " AS NUMERIC)");
    }
    if (common.kind < ValueType::kDate) return;
    if (type_.is_parameter()) {
      sql_.Wrap(common.kind == ValueType::kTime ? "mysql_time(" : "mysql_datetime(",
                Text(", 6", Rules(), ")"));
      // It keeps a time of day.
      if (common.kind == ValueType::kDate) sql_.Wrap("mysql_comparand(", ", 'date')");
    } else if (type_.kind < ValueType::kDate) {
      DateOrZero();
      if (common.kind == ValueType::kDate) sql_.Wrap("substr(", ", 1, 10)");
    } else if (type_.kind != common.kind) {
      type_.kind == ValueType::kDate ? Time() : Date();
    }
    if (common.scale > 0 && (value_.column == nullptr || type_.scale != common.scale))
      sql_.Wrap("mysql_text(", Text(", ", int{common.scale}, ")"));
  }

  void StringBranch(ValueType common) {
    String();
    if (!has_functions_) return;
    if (type_.is_parameter()) sql_.Wrap("mysql_text(", ", -1)");
    if (common.kind == ValueType::kBytes && type_.kind != ValueType::kBytes) {
      sql_.Wrap("CAST(", " AS BLOB)");
    } else if (sql_.is_empty() && (type_.is_number() || value_.kind == Expr::kUnary)) {
      sql_.Wrap("CAST(", " AS TEXT)");
    }
  }

  // A column of a table brings its collation along, but SQLite forgets it in a function's result.
  void Key() {
    const bool is_of_literal = type_.collation == ValueType::kOfLiteral ||
                               (value_.kind == Expr::kColumn && type_.is_of_view);
    const bool needs_name = is_of_literal
                                ? has_functions_ && value_.kind != Expr::kText
                                : options_.has_mysql_semantics && value_.kind != Expr::kColumn &&
                                      value_.kind != Expr::kCollate;
    const sql::Collation collation = CollationOf(type_, options_.of_literals);
    const bool is_text =
        type_.kind == ValueType::kText || (type_.is_parameter() && value_.kind != Expr::kParameter);
    // A COLLATE within an argument would prevail, also over the default.
    const bool is_default =
        collation == sql::Collation::kBinary && (!has_functions_ || value_.args.empty());
    if (needs_name && is_text && !is_default) Collate(sql::SqliteName(collation));
  }

  void KeyByBytes() {
    if (type_.kind != ValueType::kText) return;
    const sql::Collation collation =
        CollationOf(type_, has_functions_ ? options_.of_literals : sql::Collation::kBinary);
    if (collation == sql::Collation::kBinary) return;
    if (!sql::IsUnicode(collation)) return sql_.Wrap("lower(", ")");
    sql_.Wrap("mysql_sort_key(", Text(", '", sql::SqliteName(collation), "')"));
  }

  void Order(bool is_by_bytes) {
    if (Position()) return;
    if (has_functions_ && type_.kind == ValueType::kJson) return JsonValue();
    is_by_bytes ? KeyByBytes() : Key();
  }

  // What is no date becomes the zero date.
  void DateOrZero() {
    sql_ = {.before = "ifnull(mysql_datetime(",
            .after = Text(", 6", Rules(), "), iif("),
            .again = " IS NULL, NULL, '0000-00-00 00:00:00'))"};
  }

  // As a column of that type stores it.
  void Spelling(std::string_view type, bool is_in_list) {
    const ValueType column = TypeNamed(type);
    const bool is_literal =
        value_.kind == Expr::kText || value_.kind == Expr::kBlob || value_.kind == Expr::kNumber;
    if (column.is_date() && is_literal) {
      CheckDateLiteral(is_in_list);
    } else if (column.is_date() && type_.is_string()) {
      DateOrZero();
    } else if (column.is_date()) {
      Date();
      if (options_.is_strict && value_.kind == Expr::kParameter) sql_.demand = "DATETIME";
    }
    sql_.Wrap("mysql_comparand(", Text(", ", QuoteText(type), ")"));
  }

  // The class of a bound literal decides this (literals.h).
  void CheckDateLiteral(bool is_in_list) {
    const std::optional<schema::ScannedTime> time =
        schema::ScanDateTime(value_.text, value_.kind == Expr::kNumber);
    if (time.has_value() && (!time->is_cut || !options_.is_strict)) return;
    if (is_in_list && !options_.is_strict) return Replace("'0000-00-00'");
    sql_.error = IncorrectDate(options_.is_strict ? 1292 : 1525, value_.text);
  }

  const Expr& value_;
  const ValueType type_;
  const ConversionOptions options_;
  const bool has_functions_;  // MySQL's types count, and its functions may be called
  Coercion sql_;
};

}  // namespace

void Coercion::Wrap(std::string_view open, std::string_view close) {
  before.insert(0, open);
  (again.empty() ? after : again) += close;
}

Coercion CoercionOf(const Expr& value, const Conversion& wanted, ConversionOptions options) {
  return Coercer(value, options).Run(wanted);
}

// An index serves only the very call that it was made of.
std::string RulesOfDates(std::span<const Expr> values, ConversionOptions options) {
  if (options.is_stock || std::ranges::any_of(values, NamesColumnOfIndexedExpression)) return "";
  // The modes do not apply to what is a date already.
  const bool has_date = std::ranges::any_of(values, &ValueType::is_date, &Expr::type);
  const uint32_t modes = has_date ? 0 : options.modes;
  return Text(", ", schema::kScans | (options.is_strict ? schema::kFailsOnWarning : 0) |
                        ((modes & kNoZeroDate) != 0 ? schema::kTakesNoZeroDate : 0) |
                        ((modes & kNoZeroInDate) != 0 ? schema::kTakesNoZeroPart : 0));
}

}  // namespace sextant::mysql

// See sql_writer.h: values that are written to columns.
#include <charconv>
#include <utility>

#include "common/base/text.h"
#include "frontend/dialect/printer.h"
#include "frontend/dialect/sql_mode.h"
#include "frontend/dialect/sql_writer.h"
#include "frontend/dialect/types.h"
#include "sql/schema/sql_reader.h"
#include "sql/schema/stored_value.h"

namespace sextant::mysql {
namespace {

bool IsLongNumber(const Expr& expr) {
  const Expr& number = WithoutMinus(expr);
  return number.kind == Expr::kNumber && number.text.size() > schema::kExactDigits;
}

// Most literals of a bulk INSERT need no check when it runs.
bool SurelyFits(const Expr& value, std::string_view type, bool is_bound) {
  if (value.kind == Expr::kNumber) {
    return ClassOfLiteral(/*is_string=*/false, value.text) == kIntClass &&
           (type.starts_with("int") || type.starts_with("bigint"));
  }
  constexpr std::string_view kVarchar = "varchar(";
  size_t length = type == "text" || type == "mediumtext" || type == "longtext" ? 65'535 : 0;
  if (type.starts_with(kVarchar))
    std::from_chars(type.begin() + kVarchar.size(), type.end(), length);
  return value.kind == Expr::kText && !is_bound && length > 0 && value.text.size() <= length;
}

// mysql_store() reads a text by itself, and rounds a DECIMAL.
Conversion ConversionForStore(ValueType value, ValueType column) {
  if (column.is_string()) return {Conversion::kString};
  if (column.is_date()) return {Conversion::kDate};
  if (column.kind == ValueType::kTime) return {Conversion::kTime};
  if (column.kind == ValueType::kInteger && value.kind == ValueType::kDouble)
    return {Conversion::kEvenRounding};
  return {column.is_number() ? Conversion::kOperand : Conversion::kNone, kUnchecked};
}

// For mysql_store(). 0: it stores as in a table's definition.
int StoreRulesOf(const Cursor& cursor, ValueType type) {
  return (cursor.has_mode(kLenient) ? schema::kStoresNearest : 0) |
         (type.is_date() && cursor.has_mode(kNoZeroDate) ? schema::kRefusesZeroDate : 0) |
         (type.is_date() && cursor.has_mode(kLenient) && cursor.has_mode(kNoZeroInDate)
              ? schema::kZeroesPartialDate
              : 0);
}

}  // namespace

bool SqlWriter::HasImplicitDefault(const ColumnInfo& column) const {
  return cursor_.has_mode(kLenient) || (has_semantics_ && column.type.starts_with("enum("));
}

void SqlWriter::ImplicitDefault(const ColumnInfo& column) {
  if (column.type.starts_with("enum("))
    return Converted({.kind = Expr::kNumber, .text = "1"}, column);
  Converted({.kind = Expr::kText, .text = column.type == "json" ? "null" : ""}, column);
}

void SqlWriter::Stored(const Expr& value, const ColumnInfo* column) {
  if (value.kind == Expr::kDefault) {
    // A node that translates again replaces it.
    if (column == nullptr && is_definition_)
      cursor_.Refuse("DEFAULT in a trigger", "leave the column out");
    if (column == nullptr) return Write(schema_ == nullptr ? "DEFAULT" : "NULL");
    if (column->is_rowid) return Write("NULL");
    if (!column->default_sql.empty()) return Write("(", column->default_sql, ")");
    if (!column->is_not_null || column->is_generated) return Write("NULL");
    if (HasImplicitDefault(*column)) return ImplicitDefault(*column);
    if (ignores_errors_)
      cursor_.Refuse(Text("IGNORE without a value for ", column->name), "give it one");
    return cursor_.Fail(schema::NumberedError(
        1364, Text("Field '", column->name, "' doesn't have a default value")));
  }
  if (column == nullptr) return Print(value);
  if (first_bound_slot_.has_value()) MarkStoredLiterals(value, *column);
  if (!has_semantics_)
    return As(value,
              {TypeNamed(column->type).is_number() ? Conversion::kOperand : Conversion::kNone});
  if (is_definition_) return Converted(value, *column);
  const bool is_guarded = (checks_nulls_ || replaces_nulls_) && column->is_not_null &&
                          !column->is_rowid && value.kind != Expr::kText &&
                          value.kind != Expr::kNumber;
  Write(is_guarded ? "ifnull(" : "", column->is_unique ? "mysql_key(" : "");
  Converted(value, *column);
  if (column->is_unique) Write(", ", QuoteText(column->name), ")");
  if (!is_guarded) return;
  if (replaces_nulls_) {
    Write(", ");
    ImplicitDefault(*column);
    return Write(")");
  }
  Write(", mysql_fail(", QuoteText(Text("mysql:1048 Column '", column->name, "' cannot be null")),
        "))");
}

void SqlWriter::Converted(const Expr& value, const ColumnInfo& column) {
  if (value.kind == Expr::kNull || SurelyFits(value, column.type, IsBound(value)))
    return Print(value);
  const ValueType type = TypeNamed(column.type);
  Write("mysql_store(");
  if (IsLongNumber(value)) {  // SQLite would round it to a double before it is checked
    Write(value.kind == Expr::kUnary ? Text("'-", value.args[0].text, "'")
                                     : Text("'", value.text, "'"));
  } else {
    As(value, ConversionForStore(value.type, type));
  }
  Write(", ", QuoteText(column.type), ", ", QuoteText(column.name));
  const int rules = StoreRulesOf(cursor_, type);
  Write(rules != 0 ? Text(", ", rules, ")") : ")");
}

void SqlWriter::Remembered(const Source& table, const ColumnInfo& column) {
  const Assigned value = remembered_[{&table, &column}];
  Write("(", sql_.substr(value.begin, value.size), ")");
}

void SqlWriter::StoredAndRemembered(const Expr& value, const Expr& target) {
  const size_t begin = sql_.size();
  numbers_slots_ = schema_ != nullptr;
  Stored(value, target.column);
  numbers_slots_ = false;
  if (target.column != nullptr)
    remembered_[{target.source, target.column}] = {begin, sql_.size() - begin, queries_};
}

}  // namespace sextant::mysql

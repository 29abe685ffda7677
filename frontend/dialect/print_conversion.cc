// See sql_writer.h: a value as the number, text, JSON or key that its place needs.
#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "frontend/dialect/sql_writer.h"
#include "frontend/dialect/types.h"
#include "sql/collation/names.h"

namespace sextant::mysql {

// SQLite reads the number that a text begins with, as MySQL does.
void SqlWriter::AsNumber(const Expr& expr, Binding place) {
  if (expr.kind == Expr::kHex && expr.text.size() <= sizeof(int64_t)) {
    uint64_t number = 0;
    for (const char byte : expr.text) number = number << 8 | static_cast<uint8_t>(byte);
    return Write(Text(number));
  }
  if (AsPosition(expr)) return;
  if (has_semantics_ && expr.column != nullptr && expr.column->type.starts_with("set(")) {
    cursor_.Refuse("a SET column as a number", "use FIND_IN_SET()");
  }
  const bool is_temporal = expr.type.is_date() || expr.type.kind == ValueType::kTime;
  if (!has_semantics_ || (!is_temporal && expr.type.kind != ValueType::kJson))
    return Print(expr, place);
  Write(is_temporal ? "(replace(replace(replace(" : "(");
  Print(expr, kPipes);
  Write(!is_temporal
            ? " ->> '$')"
            : Text(", ':', ''), ' ', ''), '", expr.type.is_date() ? "-" : ":", "', '') + 0)"));
}

bool SqlWriter::AsPosition(const Expr& expr) {
  constexpr std::string_view kBegin = "enum(";
  if (!has_semantics_ || is_stock_ || expr.column == nullptr) return false;
  const std::string_view type = expr.column->type;
  if (!type.starts_with(kBegin)) return false;
  if (std::cmp_greater_equal(std::ranges::count(type, ','), kMaxOperands)) {
    cursor_.Refuse("the order of an ENUM with so many values", "use CAST(... AS CHAR)");
  }
  Write("nullif(mysql_field(");
  Print(expr);
  Write(", ", type.substr(kBegin.size()), ", 0)");
  return true;
}

void SqlWriter::AsText(const Expr& expr, Binding place) {
  const ValueType type = expr.type;
  if (expr.kind == Expr::kNumber && type.kind == ValueType::kDecimal) {
    return Write("'", expr.text[0] == '.' ? "0" : "", expr.text, "'");
  }
  const bool has_digits =
      type.scale > 0 || type.kind == ValueType::kDouble || type.kind == ValueType::kDecimal;
  if (!has_semantics_ || is_stock_ || !has_digits) return Print(expr, place);
  Write("mysql_text(");
  Print(expr);
  Write(", ", type.kind == ValueType::kDouble ? "-1" : Text(int{type.scale}), ")");
}

void SqlWriter::AsJson(const Expr& expr) {
  const ValueType type = expr.type;
  if (type.kind == ValueType::kBoolean) {
    Write("json(CASE ");
    Print(expr);
    return Write(" WHEN 1 THEN 'true' WHEN 0 THEN 'false' END)");
  }
  const bool is_json = type.kind == ValueType::kJson || type.kind == ValueType::kDecimal;
  Write(is_json ? "json" : "");
  Enclosed(is_json, [&] { type.kind == ValueType::kDouble ? Print(expr) : AsText(expr); });
}

// A column brings its collation along, but SQLite forgets it in a function's result. Each column
// of dates has its own spelling.
void SqlWriter::AsKey(const Expr& expr) {
  const bool chooses =
      expr.kind == Expr::kCase || (expr.kind == Expr::kCall && expr.args.size() > 1);
  if (has_semantics_ && !is_stock_ && chooses && expr.type.kind == ValueType::kDateTime) {
    Write("mysql_datetime(");
    Print(expr);
    return Write(", 6)");
  }
  if (!has_semantics_ || expr.kind == Expr::kColumn || expr.kind == Expr::kCollate ||
      expr.type.kind != ValueType::kText || expr.type.collation != ValueType::kIgnoresCase) {
    return Print(expr);
  }
  Print(expr, kCollate);
  Write(" COLLATE ", sql::SqliteName(expr.type.folding));
}

void SqlWriter::AsSortKey(const Expr& expr) {
  const sql::Collation collation = CollationOf(expr.type, sql::Collation::kBinary);
  if (collation == sql::Collation::kBinary) return AsKey(expr);
  Write(sql::IsUnicode(collation) ? "mysql_sort_key(" : "lower(");
  Print(expr);
  Write(sql::IsUnicode(collation) ? Text(", '", sql::SqliteName(collation), "')") : ")");
}

}  // namespace sextant::mysql

// See sql_writer.h: comparisons. MySQL converts operands of different types, and SQLite mostly does
// not. A column stays bare where it can, so that its indexes serve.
#include <algorithm>

#include "common/base/text.h"
#include "frontend/dialect/printer.h"
#include "frontend/dialect/sql_writer.h"

namespace sextant::mysql {
namespace {

bool IsGiven(const Expr& expr) { return expr.kind == Expr::kText || expr.kind == Expr::kParameter; }

bool IsIntegerLiteral(const Expr& expr) {
  return expr.kind == Expr::kNumber && expr.type.kind == ValueType::kInteger;
}

bool IsQuotedInteger(const Expr& expr) {
  constexpr size_t kExactDigits = 18;
  return expr.kind == Expr::kText && !expr.text.empty() && expr.text.size() <= kExactDigits &&
         expr.text.find_first_not_of("0123456789") == std::string::npos;
}

// Whether it is a column that stores each value in one form, which the other side must take.
bool HasOwnSpelling(const Expr& expr, const Expr& other) {
  if (expr.column == nullptr) return false;
  if (expr.type.is_date() && IsIntegerLiteral(other)) return true;  // 20260131
  if (expr.type.is_date() || expr.type.kind == ValueType::kTime) return !other.type.is_number();
  return other.column == nullptr &&
         (expr.column->type == "uuid" || expr.column->type.starts_with("bit"));
}

// A BLOB column holds texts as well as bytes, which SQLite never finds equal.
bool ComparesBytes(const Expr& column, std::span<const Expr> values) {
  return column.kind == Expr::kColumn && column.type.kind == ValueType::kBytes && !values.empty() &&
         std::ranges::all_of(values, [](const Expr& value) {
           return IsGiven(value) || value.kind == Expr::kBlob || value.kind == Expr::kHex;
         });
}

}  // namespace

bool SqlWriter::IgnoresCase(std::span<const Expr> operands) const {
  return has_semantics_ && std::ranges::all_of(operands, [](const Expr& operand) {
           return operand.type.collation <= ValueType::kIgnoresCase;
         });
}

void SqlWriter::Compared(const Expr& expr, const Expr& other, bool is_left) {
  const ValueType own = expr.type, theirs = other.type;
  const bool is_column = expr.kind == Expr::kColumn, faces_column = other.kind == Expr::kColumn;
  const auto wrap = [&](std::string_view before, std::string_view after) {
    Write(before);
    Print(expr, kCollate);
    Write(after);
  };
  if (expr.kind == Expr::kRow && other.kind == Expr::kRow &&
      expr.args.size() == other.args.size()) {
    for (size_t i = 0; i < expr.args.size(); ++i) {
      Write(i == 0 ? "(" : ", ");
      Compared(expr.args[i], other.args[i], is_left);
    }
    return Write(")");
  }
  if (theirs.is_number() && expr.kind == Expr::kHex) return AsNumber(expr);
  // A column of the database converts a text by itself; a computed one does not.
  if (IsGiven(expr) && other.column == nullptr && IsNumeric(other) &&
      (has_semantics_ || theirs.is_number() || other.kind == Expr::kBinary)) {
    return wrap("CAST(", " AS NUMERIC)");  // SQLite compiles a long list of sums in quadratic time
  }
  if (!has_semantics_) return Print(expr, kBits);
  if (own.kind == ValueType::kUnknown && expr.kind == Expr::kCall && IsNumeric(expr))
    return wrap("(", " + 0)");
  if (own.kind == ValueType::kJson && !is_stock_) return wrap("mysql_json_comparand(json(", "))");
  if (theirs.is_number() && AsPosition(expr)) return;
  // A router knows the shard of a literal, and not that of a sum.
  if (theirs.is_number() && IsQuotedInteger(expr)) return Write(expr.text);
  if (theirs.is_number() && own.kind == ValueType::kText) return wrap("(", " + 0)");
  if (HasOwnSpelling(expr, other) && (is_left || !HasOwnSpelling(other, expr))) return Print(expr);
  if (theirs.is_number() && (own.is_date() || own.kind == ValueType::kTime)) return AsNumber(expr);
  if (HasOwnSpelling(other, expr) && !is_stock_) {
    if (expr.column != nullptr && expr.column->type == other.column->type) return Print(expr);
    return wrap("mysql_comparand(", Text(", ", QuoteText(other.column->type), ")"));
  }
  if ((own.is_date() || theirs.is_date()) && !own.is_number() && !is_stock_) {
    return wrap("mysql_comparand(", ", 'datetime(6)')");
  }
  if ((own.kind == ValueType::kTime || theirs.kind == ValueType::kTime) && !own.is_number() &&
      !is_stock_) {
    return wrap("mysql_extract('TIME_TO_SEC', ", ")");
  }
  if (theirs.kind == ValueType::kText && own.kind == ValueType::kBytes)
    return wrap("CAST(", " AS TEXT) COLLATE BINARY");
  if (theirs.kind == ValueType::kText && expr.kind == Expr::kParameter)
    return wrap("CAST(", " AS TEXT)");
  const bool is_text =
      own.kind == ValueType::kText && (theirs.kind == ValueType::kText || IsGiven(other));
  if (is_left && is_text && !is_column && !faces_column &&
      std::max(own.collation, theirs.collation) <= ValueType::kIgnoresCase) {
    return wrap("", " COLLATE NOCASE");
  }
  Print(expr, kBits);
}

void SqlWriter::Comparison(const Expr& expr) {
  const Expr &left = expr.args[0], &right = expr.args[1];
  const bool is_equality = expr.text == "=" || expr.text == "<>";
  // A read by an integer key is translated only once. A longer number could be a date.
  const bool is_by_key = expr.text == "=" && left.kind == Expr::kColumn &&
                         IsIntegerLiteral(right) && right.text.size() < 8;
  const bool is_test =
      expr.text == "IS" && (right.kind == Expr::kNull || right.kind == Expr::kBoolean);
  if (is_by_key || is_test) {
    Print(left, kBits);
    Write(" ", expr.text, expr.is_negated ? " NOT " : " ");
    return Print(right);
  }
  NeedSchema();
  if (is_equality && ComparesBytes(left, {&right, 1})) {
    return In({.kind = Expr::kIn, .is_negated = expr.text == "<>", .args = expr.args});
  }
  Compared(left, right, /*is_left=*/true);
  if (expr.kind == Expr::kBetween) {
    Write(expr.is_negated ? " NOT BETWEEN " : " BETWEEN ");
    Compared(right, left, /*is_left=*/false);
    Write(" AND ");
    return Compared(expr.args[2], left, /*is_left=*/false);
  }
  Write(" ", expr.text, expr.is_negated ? " NOT " : " ");
  Compared(right, left, /*is_left=*/false);
}

void SqlWriter::DateInQuery(const Expr& expr) {
  Write("mysql_comparand(");
  Print(expr.args[0]);
  Write(", 'datetime(6)')", expr.is_negated ? " NOT" : "", " IN (WITH mysql_dates(value) AS (");
  Print(*expr.select);
  Write(") SELECT mysql_comparand(value, 'datetime(6)') FROM mysql_dates)");
}

void SqlWriter::In(const Expr& expr) {
  NeedSchema();
  const Expr& value = expr.args[0];
  if (has_semantics_ && !is_stock_ && expr.select != nullptr && value.type.is_date())
    return DateInQuery(expr);
  const std::span<const Expr> list = std::span(expr.args).subspan(1);
  const bool are_bytes = ComparesBytes(value, list);
  list.empty() || are_bytes ? Print(value, kBits) : Compared(value, list[0], /*is_left=*/true);
  Write(expr.is_negated ? " NOT IN (" : " IN (");
  if (expr.select != nullptr) Print(*expr.select);
  // SQLite wants a query for a list of rows.
  if (!list.empty() && value.kind == Expr::kRow) Write("VALUES ");
  List(list, [&](const Expr& one) {
    if (!are_bytes) return Compared(one, value, /*is_left=*/false);
    Write("CAST(");
    Print(one);
    Write(" AS BLOB), CAST(");
    Print(one);
    Write(" AS TEXT)");
  });
  Write(")");
}

void SqlWriter::Regexp(const Expr& text, const Expr& pattern, bool ignores_case) {
  AsText(text, kBits);
  Write(ignores_case ? " REGEXP '(?i)' || " : " REGEXP ");
  AsText(pattern, kCollate);
}

// In MySQL a backslash escapes in patterns, too, unless ESCAPE says otherwise.
void SqlWriter::Like(const Expr& expr) {
  NeedSchema();
  const Expr &text = expr.args[0], &pattern = expr.args[1];
  if (expr.text == "REGEXP") {
    Write(expr.is_negated ? "(NOT " : "");
    Regexp(text, pattern, IgnoresCase(expr.args));
    return Write(expr.is_negated ? ")" : "");
  }
  const bool is_like = expr.text == "LIKE";
  const ValueType::Collation least_binary =
      has_semantics_ && !is_stock_ ? ValueType::kMindsCase : ValueType::kExplicitlyBinary;
  const bool is_binary =
      is_like && std::max(text.type.collation, pattern.type.collation) >= least_binary;
  Write(is_binary ? "CAST(" : "");
  AsText(text, kBits);
  Write(is_binary ? " AS TEXT)" : "", expr.is_negated ? " NOT " : " ",
        is_binary ? "GLOB mysql_glob(" : Text(expr.text, " "));
  AsText(pattern, kBits);
  if (!is_like) return;
  Write(is_binary ? ", " : " ESCAPE ");
  const bool has_escape =
      expr.args.size() == 3 && !(expr.args[2].kind == Expr::kText && expr.args[2].text.empty());
  has_escape ? Print(expr.args[2], kBits) : Write("'\\'");
  Write(is_binary ? ")" : "");
}

}  // namespace sextant::mysql

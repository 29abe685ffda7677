// See sql_writer.h: comparisons. conversion.h decides how their operands are converted.
#include <algorithm>

#include "common/base/text.h"
#include "frontend/dialect/printer.h"
#include "frontend/dialect/sql_mode.h"
#include "frontend/dialect/sql_writer.h"
#include "frontend/dialect/types.h"
#include "sql/collation/names.h"

namespace sextant::mysql {
namespace {

bool AreRows(const Expr& a, const Expr& b) {
  return a.kind == Expr::kRow && b.kind == Expr::kRow && a.args.size() == b.args.size();
}

// A BLOB column holds texts as well as bytes, which SQLite never finds equal.
bool ComparesBytes(const Expr& column, std::span<const Expr> values) {
  return column.kind == Expr::kColumn && column.type.kind == ValueType::kBytes && !values.empty() &&
         std::ranges::all_of(values, [](const Expr& value) {
           return IsGiven(value) || value.kind == Expr::kBlob || value.kind == Expr::kHex;
         });
}

// In WHERE, MySQL finds the zero date by IS NULL.
bool IsNullIfZero(const Expr& expr) {
  return expr.column != nullptr && expr.column->is_not_null &&
         expr.column->type.starts_with("date");
}

// Whether LIKE has a column with an index, and a pattern that may begin with fixed characters.
bool IndexMayServe(const Expr& like, sql::Collation collation) {
  const Expr &text = like.args[0], &pattern = like.args[1];
  const bool is_indexed = text.column != nullptr && text.column->is_indexed &&
                          text.column->collation == collation &&
                          text.type.kind == ValueType::kText && text.aliased == nullptr;
  const bool may_have_prefix =
      pattern.kind == Expr::kParameter ||
      (pattern.kind == Expr::kText && pattern.text.find_first_of("%_") != 0);
  return is_indexed && may_have_prefix && !like.is_negated && IsGiven(like.args.back());
}

// Equal bytes are equal by any collation, so the column's index can find the candidates for
// `column = BINARY 'text'`.
bool IndexMayServeBytes(const Expr& column, const Expr& value) {
  return column.column != nullptr && column.column->is_indexed && column.aliased == nullptr &&
         column.type.kind == ValueType::kText &&
         column.column->collation != sql::Collation::kBinary && value.kind == Expr::kUnary &&
         value.text == "BINARY" && IsGiven(value.args[0]);
}

}  // namespace

ConversionOptions SqlWriter::Options() const {
  return {has_semantics_, is_stock_,
          is_stock_ ? sql::Collation::kNoCase : CollationOfLiterals(cursor_.modes()),
          is_strict_ && has_semantics_ && !is_stock_, cursor_.modes()};
}

sql::Collation SqlWriter::CommonCollation(std::span<const Expr> operands) const {
  if (!has_semantics_) return sql::Collation::kBinary;
  ValueType common;
  for (const Expr& operand : operands) AddCollation(operand.type, &common);
  return CollationOf(common, Options().of_literals);
}

std::vector<Conversion> SqlWriter::ConversionsOf(const Expr& expr, const Expr& other,
                                                 Side side) const {
  if (!AreRows(expr, other)) return {ConversionOf(expr, other, side, Options())};
  std::vector<Conversion> all;
  for (size_t i = 0; i < expr.args.size(); ++i) {
    const std::vector<Conversion> more = ConversionsOf(expr.args[i], other.args[i], side);
    all.insert(all.end(), more.begin(), more.end());
  }
  return all;
}

void SqlWriter::Compared(const Expr& expr, const Expr& other, Side side) {
  if (AreRows(expr, other)) {
    for (size_t i = 0; i < expr.args.size(); ++i) {
      Write(i == 0 ? "(" : ", ");
      Compared(expr.args[i], other.args[i], side);
    }
    return Write(")");
  }
  As(expr, ConversionOf(expr, other, side, Options()), kBits);
}

void SqlWriter::Compare(const Expr& left, std::string_view by, const Expr& right) {
  const auto is_open = [](const Expr& one) { return one.type.is_parameter() && IsGiven(one); };
  if (IsGiven(left) && IsGiven(right) && (is_open(left) || is_open(right)) && !is_stock_)
    return CompareGiven(left, by, right);
  Compared(left, right, Side::kLeft);
  Write(" ", by, " ");
  Compared(right, left, Side::kRight);
}

// Nothing around them tells their type, so their values do.
void SqlWriter::CompareGiven(const Expr& left, std::string_view by, const Expr& right) {
  const Expr both{.args = {left, right}};
  Template(
      Text("iif(typeof($1) IN ('integer', 'real') OR typeof($2) IN ('integer', 'real'), $1 + 0 ",
           by, " $2 + 0, CAST($1 AS TEXT) COLLATE ", sql::SqliteName(CommonCollation(both.args)),
           " ", by, " CAST($2 AS TEXT))"),
      both);
}

// A NULL fits any group.
std::vector<SqlWriter::Group> SqlWriter::GroupsOf(const Expr& value, const Group& others) const {
  std::vector<std::vector<Conversion>> conversions;
  std::vector<Group> groups;
  Group nulls;
  for (const Expr* const other : others) {
    if (other->kind == Expr::kNull) {
      nulls.push_back(other);
      continue;
    }
    std::vector<Conversion> needed = ConversionsOf(value, *other, Side::kLeftOfList);
    const size_t at = std::ranges::find(conversions, needed) - conversions.begin();
    if (at == groups.size()) {
      conversions.push_back(std::move(needed));
      groups.emplace_back();
    }
    groups[at].push_back(other);
  }
  if (groups.empty()) groups.emplace_back();
  groups[0].insert(groups[0].end(), nulls.begin(), nulls.end());
  return groups;
}

void SqlWriter::Comparison(const Expr& expr) {
  const Expr &left = expr.args[0], &right = expr.args[1];
  const std::string by = Text(expr.text, expr.is_negated ? " NOT" : "");
  if (expr.text == "IS" && (right.kind == Expr::kNull || right.kind == Expr::kBoolean)) {
    if (right.kind == Expr::kNull && !expr.is_negated && is_in_where_ && has_semantics_ &&
        !is_stock_ && IsNullIfZero(left)) {
      return Template("($1 IS NULL OR $1 <= '0000-00-00 00:00:00.000000')", expr);
    }
    As(left, {right.kind == Expr::kNull ? Conversion::kNone : Conversion::kTruth}, kBits);
    Write(" ", by, " ");
    return Print(right);
  }
  NeedSchema();
  if ((expr.text == "=" || expr.text == "<>") && ComparesBytes(left, {&right, 1})) {
    return In({.kind = Expr::kIn, .is_negated = expr.text == "<>", .args = expr.args});
  }
  const bool is_narrowed = expr.text == "=" && has_semantics_ && !is_definition_ &&
                           remembered_.empty() && IndexMayServeBytes(left, right);
  Write(is_narrowed ? "(" : "");
  Compare(left, by, right);
  if (!is_narrowed) return;
  Write(" AND ");
  Print(left);
  Write(" = ");
  As(right.args[0], {Conversion::kString}, kBits);
  Write(")");
}

void SqlWriter::Between(const Expr& expr) {
  NeedSchema();
  const Expr &value = expr.args[0], &low = expr.args[1], &high = expr.args[2];
  const std::vector<Group> groups = GroupsOf(value, {&low, &high});
  // One bound that is a number or a date makes that of two strings.
  const Expr* anchor = groups[0][0];
  const bool has_anchor = value.type.is_string() && low.type.is_string() != high.type.is_string();
  if (has_anchor && groups.size() > 1) anchor = low.type.is_string() ? &high : &low;
  const bool is_anchored = has_anchor && (anchor->type.is_number() || anchor->type.is_date());
  if (groups.size() > 1 && !is_anchored) {
    Write(expr.is_negated ? "(NOT (" : "((");
    Compare(value, ">=", low);
    Write(" AND ");
    Compare(value, "<=", high);
    return Write("))");
  }
  Compared(value, *anchor, Side::kLeftOfList);
  for (const Expr* const bound : {&low, &high}) {
    Write(bound == &high ? " AND " : expr.is_negated ? " NOT BETWEEN " : " BETWEEN ");
    const bool follows_anchor = is_anchored && bound != anchor;
    follows_anchor ? Compared(*bound, *anchor, Side::kLeftOfList)
                   : Compared(*bound, value, Side::kInList);
  }
}

void SqlWriter::InQuery(const Expr& expr) {
  const Expr &value = expr.args[0], &result = expr.select->result;
  const auto is_none = [](const Conversion& one) { return one.kind == Conversion::kNone; };
  const bool is_typed = has_semantics_ && result.kind != Expr::kNull;
  const bool is_converted =
      is_typed && !std::ranges::all_of(ConversionsOf(result, value, Side::kRight), is_none);
  is_typed ? Compared(value, result, Side::kLeftOfList) : Print(value, kBits);
  Write(expr.is_negated ? " NOT IN (" : " IN (");
  if (!is_converted) {
    Print(*expr.select);
    return Write(")");
  }
  const auto fields_of = [](const Expr& one) {
    return one.kind == Expr::kRow ? std::span(one.args) : std::span(&one, 1);
  };
  const std::span<const Expr> columns = fields_of(result);
  Write("WITH mysql_values(");
  List(columns, [this](const Expr& column) { Name(column.text); });
  Write(") AS (");
  Print(*expr.select);
  Write(") SELECT ");
  const Expr* field = fields_of(value).data();
  List(columns, [&](const Expr& column) { Compared(column, *field++, Side::kRight); });
  Write(" FROM mysql_values)");
}

void SqlWriter::In(const Expr& expr) {
  NeedSchema();
  if (expr.select != nullptr) return InQuery(expr);
  const Expr& value = expr.args[0];
  const std::span<const Expr> list = std::span(expr.args).subspan(1);
  const std::string_view in = expr.is_negated ? " NOT IN (" : " IN (";
  if (list.empty() || ComparesBytes(value, list)) {
    Print(value, kBits);
    Write(in);
    List(list, [this](const Expr& one) {
      As(one, {Conversion::kCastToBytes});
      Write(", ");
      As(one, {Conversion::kCastToText});
    });
    return Write(")");
  }
  Group all;
  for (const Expr& one : list) all.push_back(&one);
  const std::vector<Group> groups = GroupsOf(value, all);
  const auto in_group = [&](const Group& group) {
    Compared(value, *group[0], Side::kLeftOfList);
    // SQLite wants a query for rows, and uses no index for a bare VALUES. A definition keeps that
    // text, by which a change of the schema recognizes it.
    const bool is_of_rows = value.kind == Expr::kRow, is_enclosed = is_of_rows && !is_definition_;
    Write(in, is_enclosed ? "SELECT * FROM (" : "", is_of_rows ? "VALUES " : "");
    List(group, [&](const Expr* one) { Compared(*one, value, Side::kInList); });
    Write(is_enclosed ? "))" : ")");
  };
  Enclosed(groups.size() > 1, [&] { List(groups, in_group, expr.is_negated ? " AND " : " OR "); });
}

bool SqlWriter::AreComparedAsGiven(const Expr& a, const Expr& b) const {
  const ConversionOptions options = Options();
  return ConversionOf(a, b, Side::kLeftOfList, options) == Conversion() &&
         ConversionOf(b, a, Side::kLeftOfList, options) == Conversion() &&
         ConversionOf(b, a, Side::kRight, options) == Conversion();
}

void SqlWriter::NullIf(const Expr& call) {
  Write("CASE WHEN ");
  Compare(call.args[0], "=", call.args[1]);
  Write(" THEN NULL ELSE ");
  Print(call.args[0]);
  Write(" END");
}

void SqlWriter::Regexp(const Expr& text, const Expr& pattern, bool ignores_case) {
  As(text, {Conversion::kString}, kBits);
  Write(ignores_case ? " REGEXP '(?i)' || " : " REGEXP ");
  As(pattern, {Conversion::kString}, kCollate);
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
  const bool obeys_collation = is_like && has_semantics_ && !is_stock_;
  const sql::Collation collation = CommonCollation(std::span(expr.args).first(2));
  if (obeys_collation && sql::IsUnicode(collation)) return UnicodeLike(expr, collation);
  const bool is_binary = obeys_collation
                             ? collation == sql::Collation::kBinary
                             : is_like && std::max(text.type.collation, pattern.type.collation) ==
                                              ValueType::kExplicitlyBinary;
  Write(is_binary ? "CAST(" : "");
  As(text, {Conversion::kString}, kBits);
  Write(is_binary ? " AS TEXT)" : "", expr.is_negated ? " NOT " : " ",
        is_binary ? "GLOB mysql_glob(" : Text(expr.text, " "));
  As(pattern, {Conversion::kString}, kBits);
  if (!is_like) return;
  Write(is_binary ? ", " : " ESCAPE ");
  Escape(expr);
  Write(is_binary ? ")" : "");
}

// SQLite makes a range of a pattern only for its own collations.
void SqlWriter::UnicodeLike(const Expr& expr, sql::Collation collation) {
  const Expr &text = expr.args[0], &pattern = expr.args[1];
  const auto last_arguments = [&] {
    As(pattern, {Conversion::kString});
    Write(", ");
    Escape(expr);
    Write(", '", sql::SqliteName(collation), "')");
  };
  Write(expr.is_negated ? "(NOT " : "(", "mysql_like(");
  As(text, {Conversion::kString});
  Write(", ");
  last_arguments();
  if (remembered_.empty() && IndexMayServe(expr, collation)) {
    Write(" AND ");
    Print(text);
    Write(" BETWEEN mysql_like_low(");
    last_arguments();
    Write(" AND mysql_like_high(");
    last_arguments();
  }
  Write(")");
}

void SqlWriter::Escape(const Expr& like) {
  const bool has_escape =
      like.args.size() == 3 && !(like.args[2].kind == Expr::kText && like.args[2].text.empty());
  has_escape ? Print(like.args[2], kBits) : Write("'\\'");
}

}  // namespace sextant::mysql

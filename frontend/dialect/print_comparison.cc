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

}  // namespace

ConversionOptions SqlWriter::Options() const {
  return {has_semantics_, is_stock_,
          is_stock_ ? sql::Collation::kNoCase : CollationOfLiterals(cursor_.modes())};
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
  const Conversion conversion = ConversionOf(expr, other, side, Options());
  Convert(expr, conversion);
  if (!conversion.collation.empty()) Write(" COLLATE ", conversion.collation);
}

void SqlWriter::Convert(const Expr& expr, const Conversion& conversion) {
  const auto wrap = [&](std::string_view before, std::string_view after) {
    Write(before);
    Print(expr, kCollate);
    Write(after);
  };
  switch (conversion.kind) {
    case Conversion::kNone:
      return Print(expr, conversion.collation.empty() ? kBits : kCollate);
    case Conversion::kCastToNumber:
      return wrap("CAST(", " AS NUMERIC)");
    case Conversion::kLeadingNumber:
      return wrap("(", " + 0)");
    case Conversion::kNumericValue:
      return AsNumber(expr, kBits);
    case Conversion::kUnquoted:
      return IsBound(expr) ? Bind(expr, /*is_integer=*/true) : Write(expr.text);
    case Conversion::kFullYear:
      return Write(Text(FullYearOf(expr).value_or(0)));
    case Conversion::kJsonValue:
      return wrap("mysql_json_comparand(json(", "))");
    case Conversion::kSpelling:
      return wrap("mysql_comparand(", Text(", ", QuoteText(conversion.type), ")"));
    case Conversion::kDateOfText:
      wrap("mysql_comparand(ifnull(mysql_datetime(", ", 6), iif(");
      return wrap("", Text(" IS NULL, NULL, '0000-00-00')), ", QuoteText(conversion.type), ")"));
    case Conversion::kTimeOfToday:
      return wrap("mysql_comparand(mysql_add_time(CURRENT_DATE, ",
                  Text(", 1), ", QuoteText(conversion.type), ")"));
    case Conversion::kSeconds:
      return wrap("mysql_extract('TIME_TO_SEC', ", ")");
    case Conversion::kCastToText:
      return wrap("CAST(", " AS TEXT)");
    case Conversion::kCastToBytes:
      return wrap("CAST(", " AS BLOB)");
  }
}

void SqlWriter::Compare(const Expr& left, std::string_view by, const Expr& right) {
  Compared(left, right, Side::kLeft);
  Write(" ", by, " ");
  Compared(right, left, Side::kRight);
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
    Print(left, kBits);
    Write(" ", by, " ");
    return Print(right);
  }
  NeedSchema();
  if ((expr.text == "=" || expr.text == "<>") && ComparesBytes(left, {&right, 1})) {
    return In({.kind = Expr::kIn, .is_negated = expr.text == "<>", .args = expr.args});
  }
  Compare(left, by, right);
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
                   : Compared(*bound, value, Side::kRight);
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
      Convert(one, {Conversion::kCastToBytes});
      Write(", ");
      Convert(one, {Conversion::kCastToText});
    });
    return Write(")");
  }
  Group all;
  for (const Expr& one : list) all.push_back(&one);
  const std::vector<Group> groups = GroupsOf(value, all);
  const auto in_group = [&](const Group& group) {
    Compared(value, *group[0], Side::kLeftOfList);
    Write(in, value.kind == Expr::kRow ? "VALUES " : "");  // SQLite wants a query for rows
    List(group, [&](const Expr* one) { Compared(*one, value, Side::kRight); });
    Write(")");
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
  const bool obeys_collation = is_like && has_semantics_ && !is_stock_;
  const sql::Collation collation = CommonCollation(std::span(expr.args).first(2));
  if (obeys_collation && sql::IsUnicode(collation)) return UnicodeLike(expr, collation);
  const bool is_binary = obeys_collation
                             ? collation == sql::Collation::kBinary
                             : is_like && std::max(text.type.collation, pattern.type.collation) ==
                                              ValueType::kExplicitlyBinary;
  Write(is_binary ? "CAST(" : "");
  AsText(text, kBits);
  Write(is_binary ? " AS TEXT)" : "", expr.is_negated ? " NOT " : " ",
        is_binary ? "GLOB mysql_glob(" : Text(expr.text, " "));
  AsText(pattern, kBits);
  if (!is_like) return;
  Write(is_binary ? ", " : " ESCAPE ");
  Escape(expr);
  Write(is_binary ? ")" : "");
}

// SQLite makes a range of a pattern only for its own collations.
void SqlWriter::UnicodeLike(const Expr& expr, sql::Collation collation) {
  const Expr &text = expr.args[0], &pattern = expr.args[1];
  const auto last_arguments = [&] {
    AsText(pattern);
    Write(", ");
    Escape(expr);
    Write(", '", sql::SqliteName(collation), "')");
  };
  Write(expr.is_negated ? "(NOT " : "(", "mysql_like(");
  AsText(text);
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

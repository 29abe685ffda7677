// See sql_writer.h: values and operators.
#include <algorithm>

#include "common/base/text.h"
#include "frontend/dialect/coercion.h"
#include "frontend/dialect/lock_calls.h"
#include "frontend/dialect/printer.h"
#include "frontend/dialect/sql_mode.h"
#include "frontend/dialect/sql_writer.h"
#include "frontend/dialect/types.h"
#include "sql/collation/names.h"

namespace sextant::mysql {
namespace {

bool IsArithmetic(const Expr& expr) {
  return expr.kind == Expr::kBinary && expr.text.size() == 1 &&
         std::string_view("+-*/%").find(expr.text) != std::string_view::npos &&
         expr.args[0].kind != Expr::kInterval && expr.args[1].kind != Expr::kInterval;
}

// What has no type is taken for a DECIMAL beside one.
bool IsExactArithmetic(const Expr& expr) {
  if (!IsArithmetic(expr)) return false;
  if (expr.type.kind != ValueType::kUnknown) return expr.type.is_computed_exactly();
  return std::ranges::any_of(expr.args,
                             [](const Expr& arg) { return arg.type.kind == ValueType::kDecimal; });
}

// As Function::sql. Empty for a type that SQLite does not know, and would make a number of.
std::string CastTemplate(const Expr& cast, ConversionOptions options) {
  const bool is_stock = options.is_stock, converts = options.has_mysql_semantics && !is_stock;
  const std::string_view name = cast.text;
  const std::string scale = Text(int{cast.type.scale});
  const ValueType::Kind from = cast.args[0].type.kind;
  const size_t open = name.find('(');
  const std::string_view length =
      open == std::string_view::npos ? "" : name.substr(open + 1, name.size() - open - 2);
  switch (cast.type.kind) {
    case ValueType::kInteger:
      if (converts && (from == ValueType::kText || from == ValueType::kBytes) &&
          cast.args[0].kind != Expr::kHex) {
        return "(!1)";
      }
      if (is_stock || name.find("SIGNED") == std::string_view::npos || from == ValueType::kText)
        return "CAST(#1 AS INTEGER)";
      return Text("mysql_integer(!1, ", name[0] == 'U' ? 1 : 0, ")");
    case ValueType::kDecimal:
      return is_stock ? Text("round(#1, ", scale, ")") : Text("mysql_exact(", scale, ", '', ;1)");
    case ValueType::kDouble:
      return "CAST(#1 AS REAL)";
    case ValueType::kText:
      if (length.empty()) return "CAST(@1 AS TEXT)";
      return Text("substr(CAST(@1 AS TEXT), 1, ", length, ")");
    case ValueType::kBytes:
      if (length.empty()) return "CAST(@1 AS BLOB)";
      return Text("substr(CAST(@1 || zeroblob(", length, ") AS BLOB), 1, ", length, ")");
    case ValueType::kJson:
      if (is_stock) return "CAST($1 AS TEXT)";
      if (converts && from >= ValueType::kDate) return "nullif(json_quote(&1), 'null')";
      return from == ValueType::kBoolean ? "(&1)" : "mysql_json(json(@1))";
    case ValueType::kDate:
      return is_stock ? "date($1)" : "mysql_date(<1$r)";
    case ValueType::kDateTime:
      return is_stock ? "datetime($1)" : Text("mysql_datetime(<1, ", scale, "$r)");
    case ValueType::kTime:
      return is_stock ? "time($1)" : Text("mysql_time(>1, ", scale, "$r)");
    default:
      return name == "NUMERIC" || name == "CLOB" ? Text("CAST($1 AS ", name, ")") : "";
  }
}

}  // namespace

void SqlWriter::Print(const Expr& expr, Binding place) {
  if (!cursor_.ok()) return;
  switch (expr.kind) {
    case Expr::kColumn:
    case Expr::kStar:
      return Column(expr);
    case Expr::kUnary:
      return Unary(expr, place);
    case Expr::kBinary:
      return Binary(expr, place);
    case Expr::kBetween:
      return Enclosed(place > kEquality, [&] { Between(expr); });
    case Expr::kIn:
      return Enclosed(place > kEquality, [&] { In(expr); });
    case Expr::kCase:
      return Case(expr);
    case Expr::kCast:
      return Cast(expr);
    case Expr::kCollate:
      return Collate(expr, place);
    case Expr::kCall:
      return Call(expr, place);
    case Expr::kRow:
      return Enclosed(true, [&] { List(expr.args, [this](const Expr& value) { Print(value); }); });
    case Expr::kSubquery:
      return Subquery(expr);
    case Expr::kDefault:
    case Expr::kInterval:
      return cursor_.Fail(absl::InvalidArgumentError(
          expr.kind == Expr::kDefault
              ? "syntax error: DEFAULT stands only for a whole value that is written"
              : "syntax error: an INTERVAL can only be added to a date or subtracted from it"));
    default:
      return Literal(expr);
  }
}

void SqlWriter::Literal(const Expr& expr) {
  if (expr.kind == Expr::kParameter || (expr.slot != Expr::kNoSlot && !is_definition_))
    return Slot(expr);
  if (IsBound(expr)) return Bind(expr, expr.type.kind == ValueType::kInteger);
  if (expr.kind == Expr::kText) return Write(QuoteText(expr.text));
  if (expr.kind == Expr::kBlob || expr.kind == Expr::kHex) return Write(QuoteBytes(expr.text));
  Write(expr.kind == Expr::kNull ? "NULL" : expr.text);
}

// A plain "?" where it will do, because SQLite looks up each "?N" in a list.
void SqlWriter::Slot(const Expr& expr) {
  if (is_definition_) {
    if (expr.text.starts_with("LAST_INSERT")) return Write("last_insert_rowid()");
    if (expr.text == "ROW_COUNT" || expr.text == "CHANGES") return Write("changes()");
    return cursor_.Refuse(Text(expr.text, " in a definition"), "write the value itself");
  }
  Write(expr.slot == next_slot_ && !numbers_slots_ ? "?" : Text("?", expr.slot + 1));
  next_slot_ = std::max<size_t>(next_slot_, expr.slot + 1);
}

// SQLite itself makes a number of a DECIMAL's digits, so that it rounds as for a literal.
void SqlWriter::Bind(const Expr& literal, bool is_integer) {
  const bool is_decimal = literal.type.kind == ValueType::kDecimal;
  Write(is_decimal ? "(" : "");
  if (write_bound_ == nullptr) {
    const BoundLiteral one{literal.literal, is_integer};
    const size_t at = std::ranges::find(bound_, one) - bound_.begin();
    if (at == bound_.size()) bound_.push_back(one);
    Slot({.slot = static_cast<uint32_t>(first_bound_slot_.value_or(0) + at)});
  } else {
    write_bound_(is_integer);
  }
  Write(is_decimal ? " + 0.0)" : "");
}

void SqlWriter::Column(const Expr& expr) {
  if (expr.aliased != nullptr && has_semantics_) {
    const bool was_in_alias = std::exchange(is_in_alias_, true);
    Print(*expr.aliased, kAtom);
    is_in_alias_ = was_in_alias;
    return;
  }
  if (expr.aliased != nullptr) WarnOfSetting("an alias in HAVING with the name of a column");
  const auto assigned = remembered_.find({expr.source, expr.column});
  if (assigned != remembered_.end() && !has_semantics_) {
    WarnOfSetting("a column that is read after it was assigned");
  } else if (assigned != remembered_.end()) {
    const std::string value = sql_.substr(assigned->second.begin, assigned->second.size);
    if (assigned->second.queries != queries_ || value.find("random") != std::string::npos) {
      cursor_.Refuse(Text("this use of ", expr.text, " after it was assigned"),
                     "use a second UPDATE");
    }
    return Write("(", value, ")");
  }
  if (!expr.table.empty()) {
    const bool is_new_row =
        upsert_alias_.has_value() && EqualsIgnoringCase(expr.table, *upsert_alias_);
    if (upsert_alias_.has_value() && !is_new_row && expr.source == nullptr && !is_definition_) {
      cursor_.Refuse(Text(expr.table, ".", expr.text, " in ON DUPLICATE KEY UPDATE"),
                     "write VALUES(column) for the value that was to be inserted");
    }
    Name(is_new_row ? "excluded" : expr.table);
    Write(".");
  } else if (is_in_alias_ && expr.source != nullptr && queries_ > 1 &&
             !expr.source->visible_name().empty()) {
    Name(expr.source->visible_name());  // a table of the subquery may have such a column too
    Write(".");
  }
  expr.kind == Expr::kStar ? Write("*") : Name(expr.text);
}

void SqlWriter::Unary(const Expr& expr, Binding place) {
  const Expr& value = expr.args[0];
  if (expr.text == "BINARY") {
    return Enclosed(place > kCollate, [&] { As(value, {Conversion::kString, "", "BINARY"}); });
  }
  const Binding own = expr.text == "NOT" ? kNot : kSign;
  Enclosed(place > own, [&] {
    Write(expr.text, own == kNot ? " " : "");
    const Conversion::Kind wanted = own == kNot        ? Conversion::kTruth
                                    : expr.text == "~" ? Conversion::kInteger
                                    : expr.text == "-" ? Conversion::kOperand
                                                       : Conversion::kNone;
    As(value, {wanted}, own == kNot ? kNot : kAtom);  // never "--", which is a comment
  });
}

void SqlWriter::Binary(const Expr& expr, Binding place) {
  const std::string_view name = expr.text;
  const Expr &left = expr.args[0], &right = expr.args[1];
  const auto infix = [&](Binding own, Conversion::Kind wanted) {
    Enclosed(place > own, [&] {
      As(left, {wanted}, own);
      Write(" ", name, " ");
      As(right, {wanted}, static_cast<Binding>(own + 1));
    });
  };
  // MySQL leaves the right side out if the left one decides, and SQLite may not.
  if ((name == "AND" || name == "OR") && lock_answers_.has_value() && HasLockCall(right))
    return Template(name == "OR" ? "(?1 OR iif(?1, 1, ?2))" : "(?1 AND iif(NOT ?1, 0, ?2))", expr);
  if (name == "AND" || name == "OR") return infix(name == "OR" ? kOr : kAnd, Conversion::kTruth);
  if (IsArithmetic(expr)) return Arithmetic(expr, place);
  if (right.kind == Expr::kInterval && (name == "+" || name == "-"))
    return DateSum(left, right.text, right.args[0], name == "-");
  if (left.kind == Expr::kInterval && name == "+")
    return DateSum(right, left.text, left.args[0], false);
  if (name == "&" || name == "|" || name == "<<" || name == ">>")
    return infix(kBits, Conversion::kInteger);
  if (name == "||") {
    NeedSchema();
    return infix(kPipes, Conversion::kString);
  }
  if (name == "->" || name == "->>") {
    NeedSchema();
    if (!has_semantics_) return infix(kPipes, Conversion::kNone);
    CheckJsonPath(cursor_, right);
    return Template(
        name == "->" ? "mysql_json($1 -> $2)" : "mysql_json_unquote(mysql_json($1 -> $2))", expr);
  }
  if (name == "XOR") return Template("((NOT ?1) <> (NOT ?2))", expr);
  if (name == "^") return Template("mysql_xor(!1, !2)", expr);
  if (name == "DIV") return Template("mysql_div(;1, /2)", expr);
  if (name == ":=")
    return cursor_.Refuse(":= within an expression", "use SET @name = value, or a window function");
  const bool is_order = name[0] == '>' || (name[0] == '<' && name != "<>");
  Enclosed(place > (is_order ? kOrder : kEquality), [&] {
    name == "LIKE" || name == "REGEXP" || name == "GLOB" || name == "MATCH" ? Like(expr)
                                                                            : Comparison(expr);
  });
}

// One call for a whole chain, because SQLite's parser has a small stack.
void SqlWriter::ExactArithmetic(const Expr& expr, bool is_rounded) {
  std::vector<const Expr*> operands;
  std::string operators;
  const Expr* first = &expr;
  for (; IsExactArithmetic(*first) && operands.size() < kMaxOperands; first = first->args.data()) {
    operators.insert(0, first->text);
    operands.insert(operands.begin(), &first->args[1]);
  }
  operands.insert(operands.begin(), first);
  const bool has_scale = is_rounded && expr.type.is_exact() && !expr.type.is_open;
  Write(expr.type.is_unsigned ? "mysql_unsigned(" : "", "mysql_exact(",
        has_scale ? Text(int{expr.type.scale}) : "NULL", ", '", operators, "'");
  for (size_t i = 0; i < operands.size(); ++i) {
    const Expr& operand = *operands[i];
    const bool divides = i > 0 && (operators[i - 1] == '/' || operators[i - 1] == '%');
    Write(", ");
    divides ? Divisor(operand) : Unrounded(operand);
  }
  Write(expr.type.is_unsigned ? "))" : ")");
}

void SqlWriter::Unrounded(const Expr& expr) {
  if (IsArithmetic(expr)) return Arithmetic(expr, kLoosest, /*is_rounded=*/false);
  const bool is_average =
      expr.kind == Expr::kCall && expr.text == "AVG" && expr.type.is_computed_exactly();
  is_average ? ExactAggregate(expr) : As(expr, {Conversion::kOperand});
}

// A division by zero gives NULL, but is an error in a strict write.
void SqlWriter::Divisor(const Expr& expr, Binding place) {
  if (!Options().is_strict || cursor_.has_mode(kDividesByZero))
    return place == kLoosest && has_semantics_ && !is_stock_
               ? Unrounded(expr)
               : As(expr, {Conversion::kOperand}, place);
  Write("mysql_divisor(");
  Unrounded(expr);
  Write(")");
}

// `is_rounded`: false within further arithmetic, where MySQL keeps more digits of a quotient.
void SqlWriter::Arithmetic(const Expr& expr, Binding place, bool is_rounded) {
  NeedSchema();
  if (has_semantics_ && !is_stock_ && IsExactArithmetic(expr))
    return ExactArithmetic(expr, is_rounded);
  const Expr &left = expr.args[0], &right = expr.args[1];
  const bool has_fraction = std::ranges::any_of(expr.args, [](const Expr& arg) {
    return arg.type.kind == ValueType::kDouble ||
           (arg.type.kind == ValueType::kDecimal && arg.type.scale > 0);
  });
  if (expr.text == "%" && (has_fraction || (has_semantics_ && !expr.type.is_computed_exactly()))) {
    return Remainder(expr);
  }
  // SQLite stores 10.00 as an integer.
  const bool divides_reals = expr.text == "/" && (has_semantics_ || has_fraction);
  if (expr.text == "/" && !divides_reals) WarnOfSetting("/ between integers");
  const Binding own = expr.text == "+" || expr.text == "-" ? kSum : kProduct;
  Enclosed(place > own, [&] {
    As(left, {Conversion::kOperand}, own);
    Write(divides_reals ? " * 1.0 " : " ", expr.text, " ");
    const auto tighter = static_cast<Binding>(own + 1);
    expr.text == "/" ? Divisor(right, tighter) : As(right, {Conversion::kOperand}, tighter);
  });
}

void SqlWriter::Remainder(const Expr& expr) {
  if (is_stock_) return Template("mod(#1, #2)", expr);
  const bool is_of_doubles = has_semantics_ && expr.type.kind == ValueType::kDouble;
  Template(is_of_doubles ? "mod(#1, (/2) + 0)" : "mysql_mod(#1, /2)", expr);
}

void SqlWriter::DateSum(const Expr& date, std::string_view unit, const Expr& amount,
                        bool subtracts) {
  NeedSchema();
  const bool is_time = TypeOfDateSum(date, unit, amount).kind == ValueType::kTime;
  Write(is_time ? "mysql_time_add(" : "mysql_date_add(");
  As(date, {is_time ? Conversion::kTime : Conversion::kDate});
  Write(", ");
  As(amount, {unit.find('_') != std::string_view::npos || is_stock_ ? Conversion::kString
              : unit == "SECOND"                                    ? Conversion::kOperand
                                                                    : Conversion::kInteger});
  Write(", ", QuoteText(unit), subtracts ? ", -1" : ", 1", RulesOfDates({&date, 1}, Options()),
        ")");
}

void SqlWriter::Case(const Expr& expr) {
  NeedSchema();
  const bool has_operand = !expr.text.empty();
  const auto result = [&](const Expr& value) {
    As(value, {.kind = Conversion::kBranch, .common = expr.type});
  };
  const Expr& operand = expr.args[0];
  Group choices;
  for (size_t i = 1; has_operand && i + 1 < expr.args.size(); i += 2)
    choices.push_back(&expr.args[i]);
  const std::vector<Group> groups = GroupsOf(operand, choices);
  const bool is_named_once = has_operand && groups.size() == 1;
  Write(is_named_once ? "CASE " : "CASE");
  if (is_named_once) Compared(operand, *groups[0][0], Side::kLeftOfList);
  for (size_t i = has_operand ? 1 : 0; i + 1 < expr.args.size(); i += 2) {
    Write(" WHEN ");
    if (is_named_once) {
      Compared(expr.args[i], operand, Side::kInList);
    } else {
      has_operand ? Compare(operand, "=", expr.args[i])
                  : As(expr.args[i], {Conversion::kTruth, kOfChoice});
    }
    Write(" THEN ");
    result(expr.args[i + 1]);
  }
  if (expr.args.back().kind != Expr::kNull) {
    Write(" ELSE ");
    result(expr.args.back());
  }
  Write(" END");
}

void SqlWriter::Collate(const Expr& expr, Binding place) {
  const std::optional<sql::Collation> collation = CollationNamed(expr.text);
  if (!collation) return cursor_.Refuse(Text("collation ", expr.text), sql::kCollationAdvice);
  if (sql::IsUnicode(*collation)) NeedSchema();
  if (warning_.empty()) warning_ = sql::SubstitutionWarning(sql::NormalMysqlName(expr.text));
  Enclosed(place > kCollate, [&] { As(expr.args[0], {.collation = sql::SqliteName(*collation)}); });
}

void SqlWriter::Cast(const Expr& expr) {
  NeedSchema();
  const std::string sql = CastTemplate(expr, Options());
  if (!sql.empty()) return Template(sql, expr);
  cursor_.Refuse(Text("CAST to ", expr.text),
                 "use SIGNED, DECIMAL, DOUBLE, CHAR, BINARY, JSON, DATE, TIME or DATETIME");
}

}  // namespace sextant::mysql

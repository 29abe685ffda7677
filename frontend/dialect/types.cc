// See types.h.
#include "frontend/dialect/types.h"

#include <algorithm>
#include <charconv>
#include <tuple>
#include <utility>

#include "common/base/text.h"
#include "frontend/dialect/catalog.h"
#include "frontend/dialect/functions.h"
#include "frontend/dialect/grouping.h"
#include "frontend/dialect/sql_mode.h"

namespace sextant::mysql {
namespace {

constexpr size_t kMaxSteps = 100'000'000;
constexpr int kMaxScale = 30;
constexpr int kDivisionScale = 4;  // MySQL's div_precision_increment

// By how the name begins. The first that fits counts.
constexpr std::pair<std::string_view, ValueType::Kind> kTypeNames[] = {
    {"INT", ValueType::kInteger},        {"BIGINT", ValueType::kInteger},
    {"TINYINT", ValueType::kInteger},    {"SMALLINT", ValueType::kInteger},
    {"MEDIUMINT", ValueType::kInteger},  {"BOOL", ValueType::kInteger},
    {"SIGNED", ValueType::kInteger},     {"UNSIGNED", ValueType::kInteger},
    {"YEAR", ValueType::kInteger},       {"BIT", ValueType::kInteger},
    {"VARCHAR", ValueType::kText},       {"CHAR", ValueType::kText},
    {"NCHAR", ValueType::kText},         {"TEXT", ValueType::kText},
    {"TINYTEXT", ValueType::kText},      {"MEDIUMTEXT", ValueType::kText},
    {"LONGTEXT", ValueType::kText},      {"ENUM", ValueType::kText},
    {"SET", ValueType::kText},           {"UUID", ValueType::kText},
    {"DEC", ValueType::kDecimal},        {"NUMERIC(", ValueType::kDecimal},
    {"DOUBLE", ValueType::kDouble},      {"FLOAT", ValueType::kDouble},
    {"REAL", ValueType::kDouble},        {"DATETIME", ValueType::kDateTime},
    {"TIMESTAMP", ValueType::kDateTime}, {"DATE", ValueType::kDate},
    {"TIME", ValueType::kTime},          {"JSON", ValueType::kJson},
    {"BINARY", ValueType::kBytes},       {"VARBINARY", ValueType::kBytes},
    {"BLOB", ValueType::kBytes},         {"TINYBLOB", ValueType::kBytes},
    {"MEDIUMBLOB", ValueType::kBytes},   {"LONGBLOB", ValueType::kBytes}};

uint8_t Scale(size_t digits) { return static_cast<uint8_t>(std::min<size_t>(digits, kMaxScale)); }

ValueType TypeOfNumber(std::string_view text) {
  if (text.find_first_of("eE") != std::string_view::npos) return {ValueType::kDouble};
  const size_t point = text.find('.');
  if (point == std::string_view::npos) return {ValueType::kInteger};
  return {ValueType::kDecimal, Scale(text.size() - point - 1)};
}

ValueType TypeOfBinary(const Expr& expr) {
  const std::string_view name = expr.text;
  const Expr &left = expr.args[0], &right = expr.args[1];
  if (right.kind == Expr::kInterval) return TypeOfDateSum(left, right.text, right.args[0]);
  if (left.kind == Expr::kInterval) return TypeOfDateSum(right, left.text, left.args[0]);
  if (name == "+" || name == "-" || name == "*" || name == "/" || name == "%")
    return TypeOfArithmetic(left, name, right);
  if (name == "->") return {ValueType::kJson, 0, ValueType::kMindsCase};
  if (name == "->>") return {ValueType::kText, 0, ValueType::kMindsCase};
  if (name == "||") {
    ValueType text{ValueType::kText};
    for (const Expr& part : expr.args) AddCollation(part.type, &text);
    return text;
  }
  const bool is_integer =
      name == "DIV" || name == "&" || name == "|" || name == "^" || name == "<<" || name == ">>";
  return {is_integer ? ValueType::kInteger : ValueType::kBoolean};
}

ValueType TypeOfCase(const Expr& expr) {
  ValueType type = expr.args.back().type;
  for (size_t i = expr.text.empty() ? 1 : 2; i < expr.args.size(); i += 2)
    type = Merge(type, expr.args[i].type);
  return type;
}

ValueType TypeOfCollate(const Expr& expr) {
  ValueType type{expr.args[0].type.kind, expr.args[0].type.scale, ValueType::kExplicitlyBinary};
  type.folding = CollationNamed(expr.text).value_or(sql::Collation::kBinary);
  type.is_folding_named = type.folding != sql::Collation::kBinary;
  if (type.is_folding_named) type.collation = ValueType::kIgnoresCase;
  return type;
}

// Of a choice between a value and a parameter.
ValueType WithParameter(ValueType type, ValueType parameter) {
  if (type.is_string()) return type;
  if (type.kind == ValueType::kJson) return {ValueType::kText, 0, ValueType::kMindsCase};
  if (type.is_parameter()) return type.is_variable ? type : parameter;
  if (type.kind == ValueType::kUnknown || type.is_bits || parameter.is_variable) return {};
  if (type.is_number()) return {.kind = std::max(type.kind, ValueType::kInteger), .is_open = true};
  return {type.kind, static_cast<uint8_t>(type.kind == ValueType::kDate ? 0 : 6)};
}

// As SQLite stores them, whatever their values.
bool AreNeverEqual(ValueType a, ValueType b) {
  if (a.kind <= ValueType::kNull || b.kind <= ValueType::kNull) return false;
  const auto is_temporal = [](ValueType one) { return one.kind >= ValueType::kDate; };
  if (is_temporal(a) && is_temporal(b)) return a.kind != b.kind || a.scale != b.scale;
  return (a.kind == ValueType::kBytes) != (b.kind == ValueType::kBytes);
}

// Stands for the result of the query in `value` IN (query). `columns` is empty if it is not known.
Expr ResultOfQuery(Cursor& cursor, const Expr& value, const TypedColumns& columns) {
  const bool is_row = value.kind == Expr::kRow;
  const size_t count = is_row ? value.args.size() : 1;
  if (!columns.empty() && columns.size() != count) return {};
  Expr row{.kind = Expr::kRow};
  for (size_t i = 0; i < count; ++i) {
    const TypedColumn column = columns.empty() ? TypedColumn() : columns[i];
    row.args.push_back({.kind = Expr::kColumn,
                        .text = cursor.Keep(Text("value", i)),
                        .type = column.type,
                        .column = column.info});
  }
  return is_row ? row : row.args[0];
}

std::vector<Expr> NamedColumns(const TypedColumns& columns) {
  std::vector<Expr> named;
  for (const TypedColumn& column : columns)
    named.push_back({.kind = Expr::kColumn, .text = column.name, .type = column.type});
  return named;
}

void Rename(const std::vector<std::string_view>& names, TypedColumns* columns) {
  for (size_t i = 0; i < std::min(names.size(), columns->size()); ++i)
    (*columns)[i].name = names[i];
}

}  // namespace

ValueType TypeNamed(std::string_view declared) {
  const auto* const found = std::ranges::find_if(kTypeNames, [&](const auto& name) {
    return EqualsIgnoringCase(declared.substr(0, name.first.size()), name.first);
  });
  if (found == std::end(kTypeNames)) return {};
  ValueType type{found->second};
  const bool has_fraction = type.kind == ValueType::kDateTime || type.kind == ValueType::kTime;
  const size_t before = declared.find(has_fraction ? '(' : ',');
  if ((has_fraction || type.kind == ValueType::kDecimal) && before != std::string_view::npos) {
    const size_t digits = std::min(declared.find_first_not_of(' ', before + 1), declared.size());
    std::from_chars(declared.begin() + digits, declared.end(), type.scale);
    type.scale = std::min<uint8_t>(type.scale, has_fraction ? 6 : kMaxScale);
  }
  if (type.kind == ValueType::kBytes) type.collation = ValueType::kExplicitlyBinary;
  if (type.kind == ValueType::kJson) type.collation = ValueType::kMindsCase;
  type.is_bits = found->first == "BIT";
  type.is_unsigned = type.kind == ValueType::kInteger &&
                     (declared.ends_with("unsigned") || declared == "UNSIGNED");
  return type;
}

// Without the setting a column may hold any value, and nothing is rounded.
std::string DeclaredType(ValueType type, bool has_mysql_semantics) {
  if (type.is_open && type.is_exact()) return "";
  switch (type.kind) {
    case ValueType::kBoolean:
    case ValueType::kInteger:
      return has_mysql_semantics ? "BIGINT" : "";
    case ValueType::kDecimal:
      if (has_mysql_semantics) return Text("DECIMAL(65,", int{type.scale}, ")");
      return type.scale > 0 ? "DOUBLE" : "";
    case ValueType::kDouble:
      return has_mysql_semantics ? "DOUBLE" : "";
    case ValueType::kText:
      return has_mysql_semantics ? "VARCHAR" : "";
    case ValueType::kBytes:
      return has_mysql_semantics ? "VARBINARY BLOB" : "";
    case ValueType::kJson:
      return has_mysql_semantics ? "JSON TEXT" : "";
    case ValueType::kDate:
      return "DATE";
    case ValueType::kDateTime:
      return Text("DATETIME(", int{type.scale}, ")");
    case ValueType::kTime:
      return Text("TIME(", int{type.scale}, ")");
    default:
      return "";
  }
}

ValueType Merge(ValueType a, ValueType b) {
  if (a.kind == ValueType::kNull || b.kind == ValueType::kNull)
    return a.kind == ValueType::kNull ? b : a;
  if (a.is_parameter() || b.is_parameter())
    return b.is_parameter() ? WithParameter(a, b) : WithParameter(b, a);
  if (a.kind == ValueType::kUnknown || b.kind == ValueType::kUnknown) return {};
  ValueType both{.kind = std::max(a.kind, b.kind),
                 .scale = std::max(a.scale, b.scale),
                 .is_unsigned = a.is_unsigned && b.is_unsigned,
                 .is_open = a.is_open || b.is_open};
  AddCollation(a, &both);
  AddCollation(b, &both);
  if (a.kind == b.kind || (a.is_number() && b.is_number()) || (a.is_date() && b.is_date()))
    return both;
  if (a.kind >= ValueType::kDate && b.kind >= ValueType::kDate)
    return {ValueType::kDateTime, both.scale};
  const bool has_bytes = a.kind == ValueType::kBytes || b.kind == ValueType::kBytes;
  both.kind = has_bytes ? ValueType::kBytes : ValueType::kText;
  both.scale = 0;
  both.is_open = false;
  return both;
}

// MySQL refuses to mix two _ci columns. Here the newer collation prevails, so that a table which
// is not yet converted can be joined.
void AddCollation(ValueType other, ValueType* type) {
  const auto strength = [](ValueType one) {
    return std::tuple(one.collation == ValueType::kExplicitlyBinary, one.is_folding_named,
                      one.collation, one.folding);
  };
  if (strength(other) <= strength(*type)) return;
  type->collation = other.collation;
  type->folding = other.folding;
  type->is_folding_named = other.is_folding_named;
}

sql::Collation CollationOf(ValueType type, sql::Collation of_literal) {
  return type.collation == ValueType::kOfLiteral ? of_literal : type.folding;
}

ValueType NumericType(const Expr& expr) {
  const ValueType type = expr.type;
  if (expr.kind == Expr::kHex || type.kind == ValueType::kNull) return {ValueType::kInteger};
  if (type.is_parameter()) return {.kind = ValueType::kInteger, .is_open = true};
  if (type.is_date() || type.kind == ValueType::kTime) {
    return {type.scale > 0 ? ValueType::kDecimal : ValueType::kInteger, type.scale};
  }
  return type.is_number() || type.kind == ValueType::kUnknown ? type
                                                              : ValueType{ValueType::kDouble};
}

ValueType TypeOfArithmetic(const Expr& left, std::string_view name, const Expr& right) {
  const ValueType a = NumericType(left), b = NumericType(right);
  if (a.kind == ValueType::kDouble || b.kind == ValueType::kDouble) return {ValueType::kDouble};
  if (!a.is_exact() || !b.is_exact()) return {};
  if (a.is_open || b.is_open)
    return {.kind = std::max({a.kind, b.kind, ValueType::kInteger}), .is_open = true};
  if (name == "/") return {ValueType::kDecimal, Scale(a.scale + kDivisionScale)};
  return {std::max({a.kind, b.kind, ValueType::kInteger}),
          name == "*" ? Scale(a.scale + b.scale) : std::max(a.scale, b.scale),
          ValueType::kOfLiteral,
          std::max(a.kind, b.kind) == ValueType::kInteger &&
              (a.is_unsigned || (b.is_unsigned && name != "%"))};
}

ValueType TypeOfColumn(const ColumnInfo& column) {
  ValueType type = TypeNamed(column.type);
  if (type.kind != ValueType::kText) return type;
  const bool folds =
      column.collation == sql::Collation::kNoCase || sql::IsUnicode(column.collation);
  type.collation = folds ? ValueType::kIgnoresCase : ValueType::kMindsCase;
  if (folds) type.folding = column.collation;
  type.is_of_view = column.is_computed;
  return type;
}

void Typer::Spend(size_t steps) {
  steps_ += steps;
  if (steps_ <= kMaxSteps) return;
  cursor_.Fail(absl::InvalidArgumentError(
      "the statement has too many names among too many columns; split it"));
}

void Typer::Add(std::vector<Visible>* to, Visible visible) {
  Spend(visible.columns.size());
  cursor_.Fail(memory_.Grow(visible.columns.size() * sizeof(TypedColumn)));
  if (cursor_.ok()) to->push_back(std::move(visible));
}

const TableInfo* Typer::Find(const Source& source) const {
  const bool is_ours = source.database.empty() || EqualsIgnoringCase(source.database, "main") ||
                       EqualsIgnoringCase(source.database, "temp");
  return schema_ != nullptr && is_ours && !source.name.empty() ? schema_->Find(source.name)
                                                               : nullptr;
}

void Typer::Declare(std::string_view name, const TableInfo& table, const Source* source) {
  Visible visible{.name = name, .source = source};
  visible.columns.reserve(table.columns.size());
  for (const ColumnInfo& column : table.columns) {
    visible.columns.push_back(
        {column.name, TypeOfColumn(column), column.is_computed ? nullptr : &column});
  }
  Add(&tables_, std::move(visible));
}

void Typer::Declare(const With& with) {
  for (const CommonTable& table : with.tables) {
    TypedColumns columns = Resolve(*table.select, with.is_recursive ? &table : nullptr);
    Rename(table.columns, &columns);
    Add(&common_tables_, {table.name, std::move(columns)});
  }
}

// USING and NATURAL leave no place for a conversion.
void Typer::CheckCommonColumns(const Source& source, size_t first, size_t behind_comma) {
  const bool has_common = source.is_natural || !source.using_columns.empty();
  if (!has_common || schema_ == nullptr || !schema_->has_mysql_semantics() || !cursor_.ok()) return;
  for (const TypedColumn& right : tables_.back().columns) {
    const auto is_it = [&](std::string_view name) { return EqualsIgnoringCase(name, right.name); };
    Spend(source.using_columns.size());
    if (!source.is_natural && std::ranges::none_of(source.using_columns, is_it)) continue;
    for (size_t i = first; i + 1 < tables_.size() && cursor_.ok(); ++i) {
      const TypedColumns& columns = tables_[i].columns;
      Spend(columns.size());
      const auto left = std::ranges::find_if(columns, is_it, &TypedColumn::name);
      if (left != columns.end() && i < behind_comma) {
        cursor_.Refuse(Text("USING or NATURAL while a table before a comma has ", right.name),
                       "use ON, or put the join in parentheses");
      }
      if (left == columns.end() || !AreNeverEqual(left->type, right.type)) continue;
      cursor_.Refuse(Text("USING or NATURAL with two types of the column ", right.name), "use ON");
    }
  }
}

void Typer::Declare(const std::vector<Source>& sources) {
  const size_t first = tables_.size();
  size_t behind_comma = first;
  for (const Source& source : sources) {
    if (!cursor_.ok()) return;
    if (source.join == "," && source.using_columns.empty()) behind_comma = tables_.size();
    Declare(source.nested);
    if (source.arguments.has_value()) {
      for (const Expr& argument : *source.arguments) Resolve(argument);
    }
    Spend(common_tables_.size());
    const auto common =
        std::find_if(common_tables_.rbegin(), common_tables_.rend(), [&](const Visible& table) {
          return source.database.empty() && EqualsIgnoringCase(table.name, source.name);
        });
    if (source.select != nullptr) {
      TypedColumns columns = Resolve(*source.select);
      Rename(source.columns, &columns);
      Add(&tables_, {source.alias, std::move(columns), &source});
    } else if (common != common_tables_.rend()) {
      Add(&tables_, {source.visible_name(), common->columns, &source});
    } else if (const TableInfo* const table = Find(source)) {
      Declare(source.visible_name(), *table, &source);
    } else if (EqualsIgnoringCase(source.database, "information_schema")) {
      Add(&tables_, {source.visible_name(), CatalogColumns(source.name), &source});
    } else if (source.nested.empty()) {
      Add(&tables_, {source.visible_name(), {}, &source});
    }
    if (source.nested.empty()) CheckCommonColumns(source, first, behind_comma);
    if (source.on.has_value()) Resolve(*source.on);
  }
}

ValueType Typer::TypeOf(const Expr& expr) {
  switch (expr.kind) {
    case Expr::kNull:
      return {ValueType::kNull};
    case Expr::kNumber:
      return TypeOfNumber(expr.text);
    case Expr::kText:
      return {ValueType::kText};
    case Expr::kParameter:
      if (schema_ == nullptr || !schema_->has_mysql_semantics()) return {};
      return {.is_open = true, .is_variable = expr.text != "?"};
    case Expr::kBlob:
    case Expr::kHex:
      return {ValueType::kBytes, 0, ValueType::kExplicitlyBinary};
    case Expr::kBoolean:
    case Expr::kBetween:
    case Expr::kIn:
      return {ValueType::kBoolean};
    case Expr::kUnary:
      if (expr.text == "BINARY") return {ValueType::kText, 0, ValueType::kExplicitlyBinary};
      if (expr.text == "+") return expr.args[0].type;
      if (expr.text == "-") return Merge(NumericType(expr.args[0]), {ValueType::kInteger});
      return {expr.text == "NOT" ? ValueType::kBoolean : ValueType::kInteger};
    case Expr::kBinary:
      if (expr.text == "/" && (schema_ == nullptr || !schema_->has_mysql_semantics()) &&
          expr.args[0].type.scale == 0 && expr.args[1].type.scale == 0) {
        return {};  // SQLite's division of integers
      }
      if (expr.text == "-" && cursor_.has_mode(kNoUnsignedSubtraction)) {
        ValueType difference = TypeOfBinary(expr);
        difference.is_unsigned = false;
        return difference;
      }
      return TypeOfBinary(expr);
    case Expr::kCase:
      return TypeOfCase(expr);
    case Expr::kCast:
      return TypeOfCast(expr);
    case Expr::kCollate:
      return TypeOfCollate(expr);
    case Expr::kCall:
      return TypeOfCall(expr, schema_ != nullptr && schema_->has_mysql_semantics());
    default:
      return {};
  }
}

void Typer::Resolve(const Expr& expr) {
  if (!cursor_.ok()) return;
  if (expr.kind == Expr::kColumn) return static_cast<void>(ResolveColumn(expr));
  for (const Expr& arg : expr.args) Resolve(arg);
  expr.type = TypeOf(expr);
  expr.is_bindable = false;
  if (expr.select != nullptr) {
    const TypedColumns columns = Resolve(*expr.select);
    if (expr.kind == Expr::kIn) expr.select->result = ResultOfQuery(cursor_, expr.args[0], columns);
    if (expr.text == "EXISTS") expr.type = {ValueType::kBoolean};
    if (expr.kind == Expr::kSubquery && expr.text.empty() && columns.size() == 1)
      expr.type = columns[0].type;
  }
  if (expr.clauses == nullptr) return;
  for (const Ordering& key : expr.clauses->order) Resolve(key.value);
  if (expr.clauses->filter.has_value()) Resolve(*expr.clauses->filter);
  if (expr.clauses->over.has_value()) Resolve(*expr.clauses->over);
}

void Typer::Resolve(const Window& window) {
  for (const Expr& key : window.partition) Resolve(key);
  for (const Ordering& key : window.order) Resolve(key.value);
}

void Typer::Resolve(const Limits& limits) {
  for (const Ordering& key : limits.order) Resolve(key.value);
  if (limits.limit.has_value()) Resolve(*limits.limit);
  if (limits.offset.has_value()) Resolve(*limits.offset);
}

// Empty if a star stands for columns that are not known.
TypedColumns Typer::Resolve(const std::vector<ResultColumn>& columns,
                            const std::vector<Source>& from) {
  TypedColumns result;
  bool is_known = true;
  for (const ResultColumn& column : columns) {
    const Expr& value = column.value;
    column.spelled_out.clear();
    if (value.kind != Expr::kStar) {
      if (value.kind == Expr::kColumn) {
        // SQLite names a column as it is declared, which MySQL does only for a view or subquery.
        // SQLite also numbers equal names within parentheses.
        const std::string_view declared = ResolveColumn(value);
        const TableInfo* const table =
            declared != value.text && value.source != nullptr ? Find(*value.source) : nullptr;
        column.needs_name =
            !declared.empty() && ((table != nullptr && !table->is_view) || HasParentheses(from));
      } else {
        Resolve(value);
      }
      const bool is_name = value.kind == Expr::kColumn || value.kind == Expr::kText;
      result.push_back({column.alias.value_or(is_name ? value.text : column.source), value.type,
                        value.column, value.source, &value});
      if (column.alias.has_value() && own_tables_ > 0 &&
          tables_[own_tables_ - 1].is_only_for_subqueries)
        tables_[own_tables_ - 1].columns.push_back(result.back());
    } else if (is_known && result.size() < kMaxColumns) {
      const TypedColumns more = ResolveStar(column, from);
      is_known = !more.empty();
      result.insert(result.end(), more.begin(), more.end());
    }
  }
  return is_known ? result : TypedColumns();
}

TypedColumns Typer::Resolve(const SelectCore& core, const Limits* limits) {
  // The aliases come before the tables, whose columns hide them.
  const size_t aliases = tables_.size();
  tables_.push_back({.is_only_for_subqueries = true});
  const size_t outer = std::exchange(own_tables_, tables_.size());
  const int step = core.nested == nullptr ? 1 : 0;
  depth_ += step;
  Declare(core.from);
  TypedColumns columns =
      core.nested != nullptr ? Resolve(*core.nested) : Resolve(core.columns, core.from);
  tables_[aliases].is_only_for_subqueries = false;
  TypedColumns enclosed;  // the tables within parentheses have no names here
  if (core.nested != nullptr) {
    for (const TypedColumn& one : columns) enclosed.push_back({one.name, one.type, one.info});
    tables_[aliases].columns = enclosed;
  }
  for (const std::vector<Expr>& row : core.rows) {
    for (const Expr& value : row) Resolve(value);
  }
  if (core.where.has_value()) Resolve(*core.where);
  for (const Window& window : core.windows) Resolve(window);
  for (const Expr& key : core.group) Resolve(key);
  for (const Expr& key : core.group) {
    if (key.kind == Expr::kColumn) ResolveAliases(key, core);
  }
  if (limits != nullptr) ResolveOrder(*limits, core.nested != nullptr ? enclosed : columns);
  if (core.having.has_value()) {
    Add(&tables_, {"", columns});
    Resolve(*core.having);
    if (cursor_.ok()) tables_.pop_back();
    ResolveAliases(*core.having, core);
  }
  if (cursor_.ok() && cursor_.has_mode(kOnlyFullGroupBy))
    cursor_.Fail(CheckGrouping(core, limits, *this));
  tables_.resize(aliases);
  own_tables_ = outer;
  depth_ -= step;
  return columns;
}

TypedColumns Typer::Resolve(const Select& select, const CommonTable* recursive) {
  const size_t outer = common_tables_.size();
  ++depth_;
  Declare(select.with);
  --depth_;
  TypedColumns columns =
      Resolve(select.cores[0], select.cores.size() == 1 ? &select.limits : nullptr);
  if (recursive != nullptr) {  // as in MySQL, the first part gives the types
    Rename(recursive->columns, &columns);
    for (TypedColumn& column : columns) column.info = nullptr;
    Add(&common_tables_, {recursive->name, columns});
  }
  if (select.cores.size() > 1) ResolveCompound(select, recursive, &columns);
  common_tables_.resize(outer);
  return columns;
}

// `columns` are those of the first core, and get the common types.
void Typer::ResolveCompound(const Select& select, const CommonTable* recursive,
                            TypedColumns* columns) {
  bool is_known = !columns->empty() && schema_ != nullptr && schema_->has_mysql_semantics();
  for (const SelectCore& core : select.cores) {
    const TypedColumns own = &core == select.cores.data() ? *columns : Resolve(core, nullptr);
    Spend(columns->size());
    is_known &= own.size() == columns->size();
    if (is_known) cursor_.Fail(memory_.Grow(own.size() * sizeof(Expr)));
    if (!cursor_.ok()) return;
    core.result = is_known ? NamedColumns(own) : std::vector<Expr>();
    for (size_t k = 0; k < columns->size(); ++k) {
      TypedColumn& column = (*columns)[k];
      column = {column.name, k < own.size() ? Merge(column.type, own[k].type) : ValueType()};
    }
  }
  // A query cannot read itself from within a subquery.
  const auto is_plain = [](const SelectCore& core) { return !HasStar(core); };
  is_known &= recursive == nullptr || std::ranges::all_of(select.cores, is_plain);
  select.common = is_known ? NamedColumns(*columns) : std::vector<Expr>();
  Add(&tables_, {"", *columns});
  if (!cursor_.ok()) return;
  ResolveOrder(select.limits, *columns);
  tables_.pop_back();
}

}  // namespace sextant::mysql

// See sql_writer.h: queries.
#include <algorithm>

#include "common/base/text.h"
#include "common/base/utf8.h"
#include "frontend/dialect/catalog.h"
#include "frontend/dialect/coercion.h"
#include "frontend/dialect/printer.h"
#include "frontend/dialect/sql_writer.h"
#include "frontend/dialect/types.h"
#include "sql/collation/names.h"

namespace sextant::mysql {
namespace {

// MySQL cuts the names that it derives from expressions at this length.
constexpr size_t kMaxColumnNameBytes = 256;

// The name that MySQL gives a column without an alias. Empty: SQLite's will do.
std::string_view DerivedName(const ResultColumn& column) {
  if (column.value.kind == Expr::kStar) return {};
  if (column.value.kind == Expr::kColumn) return column.needs_name ? column.value.text : "";
  std::string_view name = column.value.kind == Expr::kText ? column.value.text : column.source;
  size_t size = std::min(name.size(), kMaxColumnNameBytes);
  while (size > 0 && size < name.size() && (name[size] & 0xc0) == 0x80) --size;  // UTF-8
  name = name.substr(0, size);
  return name.find('\0') == std::string::npos && IsUtf8(name) ? name : std::string_view();
}

bool IsAggregated(const SelectCore& core) {
  return std::ranges::any_of(core.columns, HasAggregate, &ResultColumn::value) ||
         (core.having.has_value() && HasAggregate(*core.having));
}

// SQLite sorts a UNION only by its columns, as they are.
bool NeedsOuterQuery(const Select& select) {
  return !select.common.empty() &&
         std::ranges::any_of(select.limits.order, [](const Ordering& key) {
           const bool is_name = key.value.kind == Expr::kColumn || key.value.kind == Expr::kCollate;
           return key.column.has_value() ? key.column->type.kind == ValueType::kJson : !is_name;
         });
}

// Of a column of a UNION.
Conversion ConversionTo(const Expr& common, ConversionOptions options) {
  const bool is_text = common.type.kind == ValueType::kText;
  return {
      .kind = Conversion::kBranch,
      .collation = is_text ? sql::SqliteName(CollationOf(common.type, options.of_literals)) : "",
      .common = common.type};
}

// Whether a column of a table or subquery can stand in a UNION as it is.
bool HasCommonType(const Expr& column, const Expr& common) {
  const ValueType own = column.type, wanted = common.type;
  if (wanted.kind == ValueType::kUnknown || (own.is_number() && wanted.is_number())) return true;
  return own.kind == wanted.kind && own.scale == wanted.scale && !own.is_of_view &&
         (own.kind != ValueType::kText ||
          (own.collation != ValueType::kOfLiteral && CollationOf(own) == CollationOf(wanted)));
}

// Of a query with one column.
bool MayHaveManyRows(const Select& select) {
  const SelectCore& core = select.cores[0];
  if (core.columns.size() != 1 || core.columns[0].value.kind == Expr::kStar) return false;
  if (select.limits.limit.has_value() && select.limits.limit->text == "1") return false;
  return select.cores.size() > 1 || !core.group.empty() ||
         (!core.from.empty() && !IsAggregated(core));
}

// Whether it asks only for several ends of indexes, as in SELECT MIN(a), MAX(a) FROM t.
bool AsksForSeveralEnds(const Select& select) {
  const SelectCore& core = select.cores[0];
  const auto is_end = [&](const ResultColumn& column) {
    const Expr& call = column.value;
    if (call.kind != Expr::kCall || (call.text != "MIN" && call.text != "MAX")) return false;
    const Expr* const of = call.args.size() == 1 ? call.args.data() : nullptr;
    return call.clauses == nullptr && of != nullptr && of->column != nullptr &&
           of->source == core.from.data() && (of->column->leads_index || of->column->is_rowid);
  };
  return select.cores.size() == 1 && select.locking.empty() && select.limits.order.empty() &&
         core.from.size() == 1 && !core.from[0].name.empty() && !core.where.has_value() &&
         core.group.empty() && !core.having.has_value() && core.columns.size() > 1 &&
         std::ranges::all_of(core.columns, is_end);
}

// Or a view. A full-text table takes arguments too, so only SQLite's own functions are left out.
bool IsUserTable(const Source& source, const std::vector<std::string_view>& common_tables) {
  const std::string name = Upper(source.name);
  const auto is_it = [&](std::string_view other) { return EqualsIgnoringCase(other, name); };
  const bool is_function =
      source.arguments.has_value() &&
      (name == "JSON_EACH" || name == "JSON_TREE" || name.starts_with("PRAGMA_"));
  return !is_function && name != "SQLITE_SCHEMA" && name != "SQLITE_MASTER" &&
         (!source.database.empty() || std::ranges::none_of(common_tables, is_it));
}

void PrintCatalogTable(Cursor& cursor, const Source& source, SqlWriter& out) {
  const std::string sql = Text("(", CatalogSql(cursor, source.name), ")");
  std::string_view rest = sql;
  for (const Expr& value : source.session_values) {
    const size_t at = rest.find('?');
    out.Write(rest.substr(0, at));
    out.Print(value);
    rest.remove_prefix(at + 1);
  }
  out.Write(rest);
}

}  // namespace

// SQLite would take the first row, where MySQL fails.
void SqlWriter::Subquery(const Expr& expr) {
  const bool is_value = expr.text.empty() && MayHaveManyRows(*expr.select);
  if (is_value) NeedSchema();
  const bool is_checked = is_value && has_semantics_ && !is_stock_;
  Write(expr.text, is_checked ? "(WITH mysql_one(value) AS (" : "(");
  Print(*expr.select);
  Write(is_checked ? ") SELECT mysql_single(value) FROM mysql_one)" : ")");
}

void SqlWriter::Print(const Select& select) {
  if (!cursor_.ok()) return;
  if (!select.into.empty())
    cursor_.Refuse("INTO within this statement", "use SET @name = (SELECT ...)");
  if (select.counts_rows)
    cursor_.Refuse("SQL_CALC_FOUND_ROWS", "count the rows by a second SELECT");
  locks_ |= !select.locking.empty();
  ++queries_;
  const bool was_in_where = std::exchange(is_in_where_, false);
  const size_t outer_tables = common_tables_.size();
  Print(select.with);
  const bool is_enclosed = NeedsOuterQuery(select);
  Write(is_enclosed ? "SELECT * FROM " : "");
  // A router adds up the aggregates of a plain query, and would fetch the rows for a subquery.
  if (schema_ != nullptr && !schema_->has_shards() && !is_definition_ &&
      AsksForSeveralEnds(select)) {
    SeparateExtremes(select.cores[0]);
  } else {
    Enclosed(is_enclosed, [&] { Cores(select); });
  }
  OrderBy(select.limits.order, select.cores.size() > 1 && !is_enclosed);
  LimitClause(select.limits);
  if (!is_definition_) Write(select.locking);
  common_tables_.resize(outer_tables);
  is_in_where_ = was_in_where;
  --queries_;
}

void SqlWriter::Cores(const Select& select) {
  bool has_union = false;
  for (const SelectCore& core : select.cores) {
    if (!core.compound.empty()) {
      NeedSchema();
      Write(" ", core.compound, " ");
    }
    if (core.compound == "INTERSECT" && has_union && has_semantics_) {
      cursor_.Refuse("INTERSECT after UNION or EXCEPT", "put it in parentheses");
    }
    has_union |= !core.compound.empty() && core.compound != "INTERSECT";
    if (!HasStar(core)) {
      Core(core, select.common);
    } else if (select.common.empty() ||
               std::ranges::equal(core.result, select.common, HasCommonType)) {
      Core(core, {});
    } else {
      ConvertedCore(core, select.common);
    }
  }
}

// SQLite seeks the end of an index only for a query with one aggregate.
void SqlWriter::SeparateExtremes(const SelectCore& core) {
  has_from_ = true;
  source_of_extremes_ = &core.from;
  Write("SELECT ");
  Print(core.columns);
  source_of_extremes_ = nullptr;
}

void SqlWriter::ConvertedCore(const SelectCore& core, std::span<const Expr> common) {
  std::vector<std::string_view> names;
  std::vector<ResultColumn> columns;
  for (const Expr& own : core.result) {
    names.push_back(cursor_.Keep(Text("value", names.size())));
    columns.push_back({.value = {.kind = Expr::kColumn, .text = names.back(), .type = own.type},
                       .alias = own.text});
  }
  Write("SELECT ");
  Print(columns, common);
  Write(" FROM (WITH mysql_side");
  Names(names);
  Write(" AS (");
  Core(core, {});
  Write(") SELECT * FROM mysql_side)");
}

void SqlWriter::Core(const SelectCore& core, std::span<const Expr> common) {
  const auto print = [this](const Expr& value) { Print(value); };
  if (core.nested != nullptr) {
    Write("SELECT * FROM ");
    return Enclosed(true, [&] { Print(*core.nested); });
  }
  if (!core.rows.empty()) {
    Write("VALUES ");
    return List(core.rows, [&](const auto& row) { Enclosed(true, [&] { List(row, print); }); });
  }
  Write(core.is_distinct ? "SELECT DISTINCT " : "SELECT ");
  Print(core.columns, common);
  has_from_ |= !core.from.empty();
  if (!core.from.empty()) Write(" FROM ");
  Print(core.from);
  if (core.having.has_value() || !core.group.empty()) NeedSchema();
  // SQLite has no HAVING without groups, but its WHERE knows the aliases.
  if (core.having.has_value() && core.group.empty() && !IsAggregated(core)) {
    Write(" WHERE ");
    if (core.where.has_value()) As(*core.where, {Conversion::kTruth}, kAnd);
    Write(core.where.has_value() ? " AND " : "");
    As(*core.having, {Conversion::kTruth}, kNot);
  } else {
    Clause("WHERE", core.where);
    if (!core.group.empty()) Write(" GROUP BY ");
    List(core.group, [this](const Expr& key) { As(key, {Conversion::kKey}); });
    Clause("HAVING", core.having);
  }
  if (!core.windows.empty()) Write(" WINDOW ");
  List(core.windows, [this](const Window& window) {
    Name(window.name);
    Write(" AS ");
    PrintWindow(window);
  });
}

void SqlWriter::Print(const std::vector<ResultColumn>& columns, std::span<const Expr> common) {
  const auto named = [this](std::string_view name) {
    Write(" AS ");
    Name(name);
  };
  List(columns, [&](const ResultColumn& column) {
    const Expr& value = column.value;
    if (value.type.kind == ValueType::kDecimal || value.kind == Expr::kSubquery ||
        value.kind == Expr::kUnary)
      NeedSchema();
    if (!column.spelled_out.empty()) {
      return List(column.spelled_out, [&](const Expr& one) {
        Print(one);
        if (column.needs_name) named(one.text);
      });
    }
    const Expr* const wanted = common.empty() ? nullptr : &common[&column - columns.data()];
    const bool is_column = value.kind == Expr::kColumn;
    const bool stays = wanted == nullptr || (is_column && HasCommonType(value, *wanted));
    const Conversion conversion =
        stays ? Conversion{Conversion::kKey} : ConversionTo(*wanted, Options());
    Write(is_column && !stays ? "+" : "");  // its affinity would apply to the other sides too
    As(value, conversion);
    const bool is_changed =
        is_column && (!stays || !CoercionOf(value, conversion, Options()).is_empty());
    const std::string_view name =
        column.alias.value_or(is_changed ? value.text : DerivedName(column));
    if (name.empty() && !column.alias.has_value()) return;
    // A name that repeats a value is always quoted, because RedactSql hides only quoted ones.
    if (column.alias.has_value() || value.kind != Expr::kText) return named(name);
    Write(" AS ");
    Append(QuoteName(name));
  });
}

void SqlWriter::Print(const With& with) {
  if (with.tables.empty()) return;
  NeedSchema();
  Write(with.is_recursive ? "WITH RECURSIVE " : "WITH ");
  List(with.tables, [&](const CommonTable& table) {
    if (with.is_recursive) common_tables_.push_back(table.name);
    Name(table.name);
    Names(table.columns);
    Write(" AS ", table.materialized);
    Enclosed(true, [&] { Print(*table.select); });
    if (!with.is_recursive) common_tables_.push_back(table.name);
  });
  Write(" ");
}

void SqlWriter::Print(const std::vector<Source>& sources) {
  for (const Source& source : sources) {
    // The description of the result depends on these.
    if (!source.join.empty() || !source.alias.empty() || source.name.empty()) NeedSchema();
    Write(source.join.empty() || source.join == "," ? "" : " ", source.is_natural ? "NATURAL " : "",
          source.join, source.join.empty() ? "" : " ");
    PrintSource(source);
    Clause("ON", source.on);
    if (!source.using_columns.empty()) Write(" USING");
    Names(source.using_columns);
  }
}

void SqlWriter::TableName(const Source& source) {
  if (!source.database.empty()) {
    Name(source.database);
    Write(".");
  }
  Name(source.name);
}

void SqlWriter::PrintSource(const Source& source) {
  std::string_view alias = source.alias;
  if (!source.columns.empty()) {  // only a common table can rename its columns
    Write("(WITH mysql_derived");
    Names(source.columns);
    Write(" AS (");
    Print(*source.select);
    Write(") SELECT * FROM mysql_derived)");
  } else if (source.select != nullptr) {
    Enclosed(true, [&] { Print(*source.select); });
  } else if (!source.nested.empty()) {
    Enclosed(true, [&] { Print(source.nested); });
  } else if (EqualsIgnoringCase(source.database, "information_schema")) {
    PrintCatalogTable(cursor_, source, *this);
    alias = source.visible_name();
  } else {
    reads_tables_ = reads_tables_ || IsUserTable(source, common_tables_);
    TableName(source);
  }
  if (source.arguments.has_value()) {
    Enclosed(true, [&] { List(*source.arguments, [this](const Expr& value) { Print(value); }); });
  }
  if (!alias.empty()) {
    Write(" AS ");
    Name(alias);
  }
  if (!source.indexed_by.has_value()) return;
  Write(source.indexed_by->empty() ? " NOT INDEXED" : " INDEXED BY ");
  if (!source.indexed_by->empty()) Name(*source.indexed_by);
}

void SqlWriter::PrintWindow(const Window& window) {
  Write("(");
  if (!window.base.empty()) Name(window.base);
  if (!window.partition.empty()) Write(" PARTITION BY ");
  List(window.partition, [this](const Expr& key) { As(key, {Conversion::kKey}); });
  OrderBy(window.order);
  for (const Expr& part : window.frame) {
    Write(" ");
    Print(part, kBits);
  }
  Write(")");
}

void SqlWriter::OrderBy(const std::vector<Ordering>& order, bool is_of_compound) {
  if (order.empty()) return;
  NeedSchema();
  Write(" ORDER BY ");
  List(order, [&](const Ordering& key) {
    // The key of a result column is that column's own, unless its type has another order.
    const Expr& value = key.column.has_value() ? *key.column : key.value;
    const Coercion sql = CoercionOf(value, {Conversion::kOrder}, Options());
    if (is_of_compound || (key.column.has_value() && sql.before.empty())) {
      Print(key.value);
    } else {
      As(value, {Conversion::kOrder});
    }
    Write(key.direction.empty() ? "" : " ", key.direction, key.nulls.empty() ? "" : " ", key.nulls);
  });
}

void SqlWriter::LimitClause(const Limits& limits) {
  if (!limits.limit.has_value()) return;
  // MySQL's manual recommends 18446744073709551615 for all rows.
  const bool is_endless = limits.limit->kind == Expr::kNumber && limits.limit->text.size() >= 19;
  is_endless ? Write(" LIMIT -1") : Clause("LIMIT", limits.limit);
  Clause("OFFSET", limits.offset);
}

void SqlWriter::Print(const Limits& limits) {
  OrderBy(limits.order);
  LimitClause(limits);
}

}  // namespace sextant::mysql

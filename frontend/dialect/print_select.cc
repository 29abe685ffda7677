// See sql_writer.h: queries.
#include <algorithm>

#include "common/base/text.h"
#include "common/base/utf8.h"
#include "frontend/dialect/catalog.h"
#include "frontend/dialect/sql_writer.h"

namespace sextant::mysql {
namespace {

// MySQL cuts the names that it derives from expressions at this length.
constexpr size_t kMaxColumnNameBytes = 256;

// The name that MySQL gives a column without an alias. Empty: SQLite's will do.
std::string_view DerivedName(const ResultColumn& column) {
  if (column.value.kind == Expr::kColumn || column.value.kind == Expr::kStar) return {};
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

// Of a query with one column.
bool MayHaveManyRows(const Select& select) {
  const SelectCore& core = select.cores[0];
  if (core.columns.size() != 1 || core.columns[0].value.kind == Expr::kStar) return false;
  if (select.limits.limit.has_value() && select.limits.limit->text == "1") return false;
  return select.cores.size() > 1 || !core.group.empty() ||
         (!core.from.empty() && !IsAggregated(core));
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
  const size_t outer_tables = common_tables_.size();
  Print(select.with);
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
    Core(core);
  }
  OrderBy(select.limits.order, select.cores.size() > 1);
  LimitClause(select.limits);
  if (!is_definition_) Write(select.locking);
  common_tables_.resize(outer_tables);
  --queries_;
}

void SqlWriter::Core(const SelectCore& core) {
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
  Print(core.columns);
  has_from_ |= !core.from.empty();
  if (!core.from.empty()) Write(" FROM ");
  Print(core.from);
  if (core.having.has_value() || !core.group.empty()) NeedSchema();
  // SQLite has no HAVING without groups, but its WHERE knows the aliases.
  if (core.having.has_value() && core.group.empty() && !IsAggregated(core)) {
    Write(" WHERE ");
    if (core.where.has_value()) Print(*core.where, kAnd);
    Write(core.where.has_value() ? " AND " : "");
    Print(*core.having, kNot);
  } else {
    Clause("WHERE", core.where);
    if (!core.group.empty()) Write(" GROUP BY ");
    List(core.group, [this](const Expr& key) { AsKey(key); });
    Clause("HAVING", core.having);
  }
  if (!core.windows.empty()) Write(" WINDOW ");
  List(core.windows, [this](const Window& window) {
    Name(window.name);
    Write(" AS ");
    PrintWindow(window);
  });
}

void SqlWriter::Print(const std::vector<ResultColumn>& columns) {
  List(columns, [this](const ResultColumn& column) {
    if (column.value.type.kind == ValueType::kDecimal || column.value.kind == Expr::kSubquery ||
        column.value.kind == Expr::kUnary)
      NeedSchema();
    if (!column.spelled_out.empty())
      return List(column.spelled_out, [this](const Expr& one) { Print(one); });
    AsKey(column.value);
    const std::string_view name = column.alias.value_or(DerivedName(column));
    if (name.empty() && !column.alias.has_value()) return;
    Write(" AS ");
    Name(name);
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

void SqlWriter::CatalogTable(const Source& source) {
  const std::string sql = Text("(", CatalogSql(cursor_, source.name), ")");
  std::string_view rest = sql;
  for (const Expr& value : source.session_values) {
    const size_t at = rest.find('?');
    Write(rest.substr(0, at));
    Print(value);
    rest.remove_prefix(at + 1);
  }
  Write(rest);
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
    CatalogTable(source);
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
  List(window.partition, [this](const Expr& key) { AsKey(key); });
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
    const bool is_json = key.value.type.kind == ValueType::kJson && key.value.kind != Expr::kColumn;
    if (is_of_compound) {
      Print(key.value);
    } else if (!AsPosition(key.column.has_value() ? *key.column : key.value)) {
      is_json ? AsNumber(key.value) : AsKey(key.value);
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

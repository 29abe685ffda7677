// See types.h: what the name of a column means, where it may also be that of a result column.
#include <algorithm>
#include <charconv>
#include <cstddef>
#include <string_view>

#include "frontend/dialect/functions.h"
#include "frontend/dialect/types.h"

namespace sextant::mysql {
namespace {

bool IsBareName(const Expr& expr) { return expr.kind == Expr::kColumn && expr.table.empty(); }

// The result column that a key of ORDER BY stands for, by its position or its name. An alias comes
// first. Null: there is none, or the name is ambiguous.
const TypedColumn* OrderedColumn(const Expr& key, const TypedColumns& columns) {
  size_t position = 0;
  if (key.kind == Expr::kNumber) std::from_chars(key.text.begin(), key.text.end(), position);
  if (position >= 1 && position <= columns.size()) return &columns[position - 1];
  const TypedColumn* found = nullptr;
  for (const TypedColumn& column : columns) {
    if (!IsBareName(key) || !EqualsIgnoringCase(column.name, key.text)) continue;
    if (column.value != nullptr && column.value->kind != Expr::kColumn) return &column;
    if (found != nullptr && (found->source != column.source || found->info != column.info))
      return nullptr;
    found = &column;
  }
  return found;
}

}  // namespace

std::string_view Typer::ResolveColumn(const Expr& expr) {
  expr.type = {};
  expr.column = nullptr;
  expr.source = nullptr;
  expr.aliased = nullptr;
  for (size_t at = tables_.size(); at-- > 0 && cursor_.ok();) {
    const Visible& table = tables_[at];
    Spend(1);
    if (!expr.table.empty() && !EqualsIgnoringCase(table.name, expr.table)) continue;
    Spend(table.columns.size());
    for (const TypedColumn& column : table.columns) {
      if (!EqualsIgnoringCase(column.name, expr.text)) continue;
      // SQLite knows no aliases among the result columns.
      if (table.is_only_for_subqueries) {
        Spend(tables_.size() * tables_.size());
        if (!cursor_.ok() || !CanMoveIntoSubquery(*column.value, at)) break;
        expr.aliased = column.value;
      }
      expr.type = column.type;
      expr.column = column.info;
      expr.source = table.source;
      return column.name;
    }
    if (expr.table.empty()) continue;
    expr.source = table.source;
    return {};
  }
  const bool is_of_row =
      EqualsIgnoringCase(expr.table, "NEW") || EqualsIgnoringCase(expr.table, "OLD");
  const TableInfo* const row =
      is_of_row && schema_ != nullptr ? schema_->Find(kTableOfTrigger) : nullptr;
  if (row == nullptr) return {};
  Spend(row->columns.size());
  for (const ColumnInfo& column : row->columns) {
    if (EqualsIgnoringCase(column.name, expr.text)) expr.type = TypeOfColumn(column);
  }
  return {};
}

// The printer names the table of each of its columns there, so no other table may have that name.
bool Typer::CanMoveIntoSubquery(const Expr& value, size_t aliases) const {
  if (aliases + 1 == own_tables_ || HasAggregate(value) || schema_ == nullptr ||
      !schema_->has_mysql_semantics()) {
    return false;
  }
  for (auto table = tables_.begin() + std::ptrdiff_t(aliases); table != tables_.end(); ++table) {
    const auto is_namesake = [&](const Visible& other) {
      return EqualsIgnoringCase(other.name, table->name);
    };
    if (table->source == nullptr) continue;
    if (table->columns.empty() || std::any_of(table + 1, tables_.end(), is_namesake)) return false;
  }
  return true;
}

// In HAVING, MySQL prefers a result column and SQLite a table's. In GROUP BY too, a result column
// tells which of several tables a name means.
void Typer::ResolveAliases(const Expr& condition, const SelectCore& core) {
  if (!cursor_.ok() || IsAggregate(condition)) return;
  for (const Expr& arg : condition.args) ResolveAliases(arg, core);
  if (!IsBareName(condition)) return;
  Spend(core.columns.size() + core.group.size());
  const Expr of_table{.kind = Expr::kColumn, .text = condition.text};
  ResolveColumn(of_table);
  if (of_table.source == nullptr) return;
  const bool is_grouped = std::ranges::any_of(core.group, [&](const Expr& key) {
    return key.kind == Expr::kColumn && EqualsIgnoringCase(key.text, condition.text);
  });
  if (is_grouped) ResolveColumn(condition);
  const bool is_join = core.from.size() > 1 && schema_ != nullptr && schema_->has_mysql_semantics();
  for (const ResultColumn& column : core.columns) {
    const Expr& value = column.value;
    const bool is_it = column.alias.has_value()
                           ? !is_grouped && EqualsIgnoringCase(*column.alias, condition.text)
                           : is_join && value.kind == Expr::kColumn && !value.table.empty() &&
                                 EqualsIgnoringCase(value.text, condition.text);
    if (!is_it) continue;
    condition.aliased = &value;
    condition.type = value.type;
    condition.column = value.column;
    if (!column.alias.has_value()) condition.source = value.source;
  }
}

// A name alone means a result column first, and one within an expression a table's.
void Typer::ResolveOrder(const Limits& limits, const TypedColumns& columns) {
  Resolve(limits);
  Spend(limits.order.size() * columns.size());
  const bool is_join =
      tables_.size() > own_tables_ + 1 && schema_ != nullptr && schema_->has_mysql_semantics();
  for (const Ordering& key : limits.order) {
    key.column.reset();
    const TypedColumn* const column = cursor_.ok() ? OrderedColumn(key.value, columns) : nullptr;
    if (column == nullptr) continue;
    key.column = column->value != nullptr ? *column->value : column->Reference();
    if (!IsBareName(key.value)) continue;
    key.value.type = column->type;
    key.value.column = column->info;
    key.value.source = nullptr;
    // SQLite would find the name ambiguous if another table has it too.
    if (is_join && key.column->kind == Expr::kColumn && !key.column->table.empty())
      key.value.aliased = &*key.column;
  }
}

}  // namespace sextant::mysql

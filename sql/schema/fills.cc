// See fills.h.
#include "sql/schema/fills.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/text.h"
#include "sql/schema/declare.h"
#include "sql/schema/stored_value.h"

namespace sextant::schema {
namespace {

constexpr std::string_view kWrapBegin = "(coalesce(", kWrapEnd = ", CURRENT_TIME))";

bool IsPlainLiteral(std::string_view sql) {
  SqlReader in(sql);
  in.AcceptAny({"-", "+"});
  return !in.Take().Is("NULL") && in.AtEnd() && LiteralValue(sql).has_value();
}

// The compute node sees only statements, and not what triggers and foreign keys then do.
bool CanRequire(const Database& database, const Table& table, const Column& column) {
  const auto omits_it = [&](const Insertion& insertion) {
    return IsSameName(insertion.table, table.name) && insertion.Omits(column.name);
  };
  const auto leaves_it_out = [&](const Object& object) {
    return object.type == "trigger" && std::ranges::any_of(InsertionsOf(object.sql), omits_it);
  };
  const auto sets_default = [](const ForeignKey& key) {
    return key.on_delete == "SET DEFAULT" || key.on_update == "SET DEFAULT";
  };
  return column.is_not_null && column.default_value.sql.empty() && column.generated.sql.empty() &&
         column.not_null_conflict.empty() && !table.IsKey(column.name) &&
         std::ranges::none_of(table.foreign_keys, sets_default) &&
         std::ranges::none_of(database.objects, leaves_it_out);
}

// It equals what a rebuild would store.
std::string FirstValue(const Database& database, const Column& column) {
  std::string sql = ImplicitDefault(column.type);
  if (!database.has_mysql_semantics) return sql;
  return LiteralSql(StoredValue(LiteralValue(sql).value_or(sql::Value()), column.type, column.name)
                        .value_or(sql::Value()));
}

}  // namespace

std::string DefaultClause(const Column& column) {
  const Expression& value = column.default_value;
  if (column.is_required()) return Text(kNoDefaultMark, column.fill);
  if (!column.fill.empty()) return Text(" DEFAULT ", kWrapBegin, value.sql, kWrapEnd);
  return value.sql.empty() ? "" : Text(" DEFAULT", Note(value.mysql), " ", value.sql);
}

void ReadDefaultClause(SqlReader& in, Column* column) {
  const bool is_marked = SqlReader(in).TakeNote() == "NONE";
  column->default_value = ReadDefault(in);
  if (column->is_new) return;
  std::string& sql = column->default_value.sql;
  if (is_marked && column->is_not_null && IsPlainLiteral(sql)) {
    column->fill = std::exchange(sql, "");
  } else if (sql.starts_with(kWrapBegin) && sql.ends_with(kWrapEnd)) {
    std::string inner =
        sql.substr(kWrapBegin.size(), sql.size() - kWrapBegin.size() - kWrapEnd.size());
    if (!IsPlainLiteral(inner)) return;
    column->default_value = {.sql = std::move(inner)};
    column->fill = "NULL";
  }
}

std::string ImplicitDefault(const ColumnType& type) {
  if (type.family == Family::kDate || type.family == Family::kDateTime) return "NULL";
  if (type.family == Family::kEnum && !type.values.empty()) return Quoted(type.values[0], '\'');
  if (type.family == Family::kTime) return "'00:00:00'";
  if (type.family == Family::kJson) return "'null'";
  return type.is_text() || type.is_binary() ? "''" : "0";
}

void UnwrapAddedDefaults(Table* table) {
  for (Column& column : table->columns) {
    if (!column.is_added || !column.default_value.sql.starts_with('(')) continue;
    std::string inner(SqlReader(column.default_value.sql).Parenthesized());
    if (IsPlainLiteral(inner)) column.default_value = {.sql = std::move(inner)};
  }
}

Table WithFills(const Database& database, const Table& before, Table after, Fills which) {
  for (Column& column : after.columns) {
    const Column* const old = column.is_added ? nullptr : before.Find(column.name);
    if (which == Fills::kExisting && (old == nullptr || old->fill.empty())) continue;
    const std::string value =
        old != nullptr ? std::string(old->MissingValue()) : FirstValue(database, column);
    if (value.empty() && IsPlainLiteral(column.default_value.sql)) {
      column.fill = "NULL";
    } else if (IsPlainLiteral(value) && CanRequire(database, after, column)) {
      column.fill = value;
    }
  }
  return after;
}

Table WithoutFills(Table table) {
  for (Column& column : table.columns) column.fill.clear();
  return table;
}

bool Insertion::Omits(std::string_view column) const {
  return std::ranges::none_of(columns,
                              [&](const std::string& one) { return IsSameName(one, column); });
}

std::vector<Insertion> InsertionsOf(std::string_view sql, size_t most) {
  std::vector<Insertion> all;
  for (SqlReader in(sql); most > 0 && in.Peek().kind != sql::Token::kEnd;) {
    if (!in.Take().Is("INTO")) continue;
    --most;
    std::string table = in.Name();
    if (in.Accept(".")) table = in.Name();
    if (in.Accept("AS")) in.Take();
    if (in.Is("(")) {
      Insertion insertion{std::move(table), in.Names()};
      // A trigger's safeguard has this form, and adds no row.
      if (!in.Is("SELECT NULL WHERE FALSE ON")) all.push_back(std::move(insertion));
    } else if (in.Is("DEFAULT")) {
      all.push_back({.table = std::move(table)});
    }
  }
  return all;
}

}  // namespace sextant::schema

// See method.h.
#include "sql/schema/method.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "sql/schema/declare.h"
#include "sql/schema/fit.h"
#include "sql/text/table_dialect.h"

namespace sextant::schema {
namespace {

// Whether SQLite's ADD COLUMN takes it.
bool CanAppend(const Column& column) {
  if (!column.generated.sql.empty()) return !column.is_stored;
  const std::string_view sql = column.MissingValue();
  const std::optional<sql::Value> value = sql.empty() ? sql::Value() : LiteralValue(sql);
  return !column.is_counter && value.has_value() &&
         !(column.is_not_null && std::holds_alternative<std::monostate>(*value));
}

bool HoldsAllValues(const ColumnType& from, const ColumnType& to) {
  if (from.family != to.family) return false;
  if (from.family == Family::kInteger) {
    return from.is_unsigned == to.is_unsigned ? to.bytes >= from.bytes
                                              : from.is_unsigned && to.bytes > from.bytes;
  }
  if (from.family == Family::kEnum || from.family == Family::kSet) {
    return !from.values.empty() &&
           std::ranges::mismatch(from.values, to.values).in1 == from.values.end();
  }
  return (from.name == "varchar" || from.name == "varbinary") && from.name == to.name &&
         from.length.has_value() && to.length >= from.length;
}

bool KeepsValues(const Column& from, const Column& to, bool is_key) {
  if (IsSameName(from.declared, to.declared) && from.type.Text() == to.type.Text()) return true;
  // The type of an integer key decides whether it is the rowid.
  if (is_key && from.type.family == Family::kInteger) return false;
  // The affinity comes from the declared type, which a note can contradict.
  const auto is_as_declared = [](const Column& column) {
    return ParseColumnType(column.declared).family == column.type.family;
  };
  return is_as_declared(from) && is_as_declared(to) && HoldsAllValues(from.type, to.type);
}

// The result is empty if the column needs no rebuild.
std::string_view ColumnObstacle(const Table& before, const Table& after, size_t position) {
  const Column &from = before.columns[position], &to = after.columns[position];
  const bool is_key = before.IsKey(from.name);
  if (to.is_added || from.name != to.name) return "is added or moved";
  if (from.is_counter != to.is_counter || !KeepsValues(from, to, is_key)) return "changes its type";
  if (!IsSameName(from.collation, to.collation)) return "changes its collation";
  if (from.generated.sql != to.generated.sql || from.is_stored != to.is_stored)
    return "changes its expression";
  if (to.is_not_null && !from.is_not_null) return "becomes NOT NULL";
  const std::string old_check = from.is_checked ? FitCheckSql(from, before) : "";
  const std::string check = to.is_checked ? FitCheckSql(to, after) : "";
  // A wider type has a weaker check, except in a key, whose columns share one size.
  const bool is_implied = check.empty() || check == old_check || (!old_check.empty() && !is_key);
  return is_implied ? "" : "gets a check of its values";
}

// SQLite finds the trees of these keys by their order in the text.
std::string KeysInText(const Table& table) {
  std::string keys;
  for (Index index : table.indexes) {
    if (!index.is_primary()) index.name.clear();
    if (index.is_in_table) keys += IndexSql(index, table.name);
  }
  return keys;
}

// The result is empty if the rows and indexes of `before` are valid under `after`, defaults aside.
std::string TableObstacle(const Table& before, const Table& after) {
  if (after.columns.size() < before.columns.size()) return "a column is dropped";
  if (after.columns.size() > before.columns.size())
    return "a new column is not the last, or has no constant default";
  for (size_t i = 0; i < before.columns.size(); ++i) {
    const std::string_view obstacle = ColumnObstacle(before, after, i);
    if (!obstacle.empty()) return Text("column '", after.columns[i].name, "' ", obstacle);
  }
  // INTEGER PRIMARY KEY DESC is the rowid only in the form that DefinitionsSql writes.
  const bool may_gain_rowid =
      before.RowidColumn() != nullptr && before.PrimaryKey()->parts[0].is_descending;
  if (may_gain_rowid || before.has_rowid != after.has_rowid ||
      KeysInText(before) != KeysInText(after)) {
    return "a primary or unique key changes";
  }
  const auto is_new = [&](const Check& check) {
    return std::ranges::none_of(
        before.checks, [&](const Check& old) { return old.condition.sql == check.condition.sql; });
  };
  const bool is_stricter = before.is_strict != after.is_strict ||
                           std::ranges::any_of(after.checks, is_new) ||
                           std::ranges::any_of(after.foreign_keys, &ForeignKey::is_new);
  return is_stricter ? "a constraint is added" : "";
}

std::string_view WhyRead(const Table& before, const Table& after) {
  const auto has_more = [](const Table& one, const Table& other) {
    return std::ranges::any_of(one.indexes, [&](const Index& index) {
      return !index.is_in_table &&
             (index.stored_name.empty() ||
              std::ranges::count(other.indexes, index.stored_name, &Index::stored_name) == 0);
    });
  };
  // SQLite's ADD COLUMN tests such a column in every row.
  const auto is_tested = [&](const Column& column) {
    return column.is_added && (column.type.family == Family::kEnum || after.is_strict ||
                               (column.is_not_null && !column.generated.sql.empty()));
  };
  if (has_more(after, before)) return "an index is built";
  if (has_more(before, after)) return "the pages of an index are freed";
  return std::ranges::any_of(after.columns, is_tested) ? "a new column is checked in every row"
                                                       : "";
}

Method RebuildBecause(std::string why) { return {.why_rebuilt = std::move(why)}; }

Method ChooseKind(const Object& object, const Table& before, Table after,
                  const Circumstances& circumstances) {
  if (circumstances.is_forced) return RebuildBecause("FORCE asks for it");
  while (after.columns.size() > before.columns.size() && CanAppend(after.columns.back())) {
    after.columns.pop_back();
  }
  if (DefinitionsSql(after) == DefinitionsSql(before) &&
      std::ranges::none_of(after.columns, &Column::is_added)) {
    return {.kind = Method::kNative};
  }
  if (object.is_temporary) return RebuildBecause("it is temporary");
  if (!circumstances.may_redefine)
    return RebuildBecause("ALGORITHM=COPY or binlog mode asks for it");
  // The declared types of such a table say nothing about its values.
  if (sql::DialectOf(object.sql) != sql::Dialect::kMysql)
    return RebuildBecause("it was defined in SQLite's dialect");
  if (std::string obstacle = TableObstacle(before, after); !obstacle.empty())
    return RebuildBecause(std::move(obstacle));
  std::vector<size_t> new_defaults;
  for (size_t i = 0; i < before.columns.size(); ++i) {
    if (before.columns[i].MissingValue() != after.columns[i].MissingValue())
      new_defaults.push_back(i);
  }
  if (new_defaults.empty()) return {.kind = Method::kRedefine};
  constexpr char kSearched[] = "the rows are searched for the old default";
  if (circumstances.may_lack_values == false)
    return {.kind = Method::kRedefine, .why_read = kSearched};
  // SQLite ignores NOT INDEXED for a table without a rowid, so the scan might not read its rows.
  if (circumstances.may_lack_values.has_value() || !before.has_rowid)
    return RebuildBecause("rows may depend on the old default");
  return {
      .kind = Method::kScanFirst, .new_defaults = std::move(new_defaults), .why_read = kSearched};
}

}  // namespace

Method ChooseMethod(const Object& object, const Table& before, const Table& after,
                    const Circumstances& circumstances) {
  Method method = ChooseKind(object, before, after, circumstances);
  if (method.is_instant()) method.why_read = WhyRead(before, after);
  return method;
}

}  // namespace sextant::schema

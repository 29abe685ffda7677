// See steps.h.
#include "sql/schema/steps.h"

#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "sql/schema/fills.h"
#include "sql/text/sqlite_message.h"

namespace sextant::schema {
namespace {

Object Beside(const Object& object, std::string name) {
  return {.name = std::move(name), .is_temporary = object.is_temporary};
}

std::string Literal(std::string_view text) { return Quoted(text, '\''); }

bool HasCounter(const Table& table) {
  return std::ranges::any_of(table.columns, &Column::is_counter);
}

// A new index is stored as table.name, because its name may be that of another table's index, or of
// a table that does not exist yet.
void CreateIndexes(const Database& database, const Object& object, Table* table, bool only_new,
                   Steps* steps) {
  for (Index& index : table->indexes) {
    const bool exists = !index.stored_name.empty() && database.Find(index.stored_name) != nullptr;
    if (index.is_in_table || (only_new && exists)) continue;
    if (index.stored_name.empty()) {
      index.stored_name = database.FreeName(Text(object.name, ".", index.name));
    }
    steps->push_back(Text(index.is_unique ? "CREATE UNIQUE INDEX " : "CREATE INDEX ",
                          Beside(object, index.stored_name).Path(), IndexSql(index, object.name)));
  }
}

// The columns to fill and their values.
struct Copy {
  std::vector<std::string> columns, values;

  std::string Sql(const Object& to, const Object& from) const {
    return Text("INSERT OR ABORT INTO ", to.Path(), NamesSql(columns), " SELECT ",
                absl::StrJoin(values, ", "), " FROM ", from.Path());
  }
};

// A column's value, as MySQL converts it to another type.
std::string Converted(const Column& from, const ColumnType& to) {
  const std::string name = Quoted(from.name);
  if (from.type.family == Family::kDecimal && to.is_text())
    return Text("mysql_text(", name, ", ", from.type.scale.value_or(0), ")");
  const bool is_rounded = from.type.family == Family::kFloat && to.family == Family::kInteger;
  return is_rounded ? Text("mysql_round(", name, ", 0, 1)") : name;
}

Copy PlanCopy(const Database& database, const Table& before, const Table& after) {
  Copy copy;
  // Full-text indexes refer to rows by their rowids.
  if (before.has_rowid && after.has_rowid && after.RowidColumn() == nullptr &&
      before.Find("rowid") == nullptr && after.Find("rowid") == nullptr) {
    copy = {{"rowid"}, {"rowid"}};
  }
  for (const Column& column : after.columns) {
    const bool is_old = !column.is_added;
    if (!column.generated.sql.empty() || (!is_old && !column.default_value.sql.empty())) continue;
    const bool needs_value = column.is_not_null && !column.is_counter;
    std::string value = is_old        ? Quoted(column.name)
                        : needs_value ? ImplicitDefault(column.type)
                                      : "NULL";
    if (column.is_new && database.has_mysql_semantics) {
      if (const Column* const old = before.Find(column.name); is_old && old != nullptr)
        value = Converted(*old, column.type);
      value = Text("mysql_store(", value, ", ", Literal(column.type.Text()), ", ",
                   Literal(column.name), ")");
    }
    copy.columns.push_back(column.name);
    copy.values.push_back(std::move(value));
  }
  return copy;
}

std::string Sequences(const Object& object) { return Beside(object, "sqlite_sequence").Path(); }

// Ids of deleted rows stay used.
std::string CopyCounter(const Object& to, const Object& from) {
  return Text("INSERT INTO ", Sequences(to), " SELECT ", Literal(to.name), ", seq FROM ",
              Sequences(to), " WHERE name = ", Literal(from.name));
}

void CheckNewForeignKeys(const Database& database, const Object& object, const Table& table,
                         Steps* steps) {
  for (const ForeignKey& key : table.foreign_keys) {
    if (!key.is_new || !database.checks_foreign_keys) continue;
    const std::string error = sql::WithMysqlNumber(
        1452, Text("Cannot add or update a child row: a foreign key constraint fails (", key.name,
                   "): rows of ", object.name, " have no parent in ", key.parent));
    steps->push_back(Text("SELECT mysql_fail(", Literal(error), ") FROM pragma_foreign_key_check(",
                          Literal(object.name), ") WHERE parent = ", Literal(key.parent),
                          " COLLATE NOCASE"));
  }
}

Object SpareOf(const Database& database, const Object& object) {
  return Beside(object, database.FreeName(Text(kSparePrefix, object.name)));
}

bool IsNamedElsewhere(const Database& database, const Object& object) {
  return std::ranges::any_of(database.objects, [&](const Object& other) {
    return (other.type == "view" || other.type == "trigger") && !IsTriggerOf(other, object) &&
           HasName(other.sql, object.name);
  });
}

// ADD COLUMN makes SQLite raise the schema's version and read all definitions again, now and after
// a rollback. PRAGMA writable_schema = RESET would not do the latter.
void ReplaceText(const Database& database, const Object& object, std::string_view sql,
                 Steps* steps) {
  const std::string spare = SpareOf(database, object).Path();
  steps->push_back(Text("CREATE TABLE ", spare, "(a)"));
  steps->push_back(Text(kRedefineStep, Literal(sql),
                        " WHERE type <> 'trigger' AND name = ", Literal(object.name)));
  steps->push_back(Text("ALTER TABLE ", spare, " ADD COLUMN b"));
  steps->push_back("DROP TABLE " + spare);
}

void Redefine(const Database& database, const Object& object, const Table& table, Steps* steps) {
  const std::string spare = SpareOf(database, object).Path(), definitions = DefinitionsSql(table);
  // Nothing checks the replacement itself, so these refuse a closed table and an invalid text.
  steps->push_back(Text("SELECT 1 FROM ", object.Path(), " WHERE 0"));
  steps->push_back(Text("CREATE TABLE ", spare, definitions));
  steps->push_back("DROP TABLE " + spare);
  // The text is exactly that of a rebuild, so the schema does not show the way of the change.
  const std::string name = Quoted(object.name, IsNamedElsewhere(database, object) ? '`' : '"');
  ReplaceText(database, object, Text("CREATE TABLE ", name, definitions), steps);
}

// Only the note changes, so the index stays valid.
void RenameIndex(const Database& database, const Object& object, const Index& index, Steps* steps) {
  SqlReader in(object.sql);
  const char* const begin = in.Mark();
  in.AcceptAny({"CREATE INDEX", "CREATE UNIQUE INDEX"});
  in.Name();
  const std::string_view head = in.Since(begin);
  in.TakeNote();
  ReplaceText(database, object, Text(head, IndexNote(index), in.rest()), steps);
}

}  // namespace

bool IsTriggerOf(const Object& trigger, const Object& table) {
  return trigger.type == "trigger" && IsSameName(trigger.table, table.name) &&
         (trigger.is_temporary || !table.is_temporary);
}

void CreateTriggers(const Database& database, const Object& object, Steps* steps) {
  for (const Object& trigger : database.objects) {
    if (!IsTriggerOf(trigger, object)) continue;
    SqlReader in(trigger.sql);
    in.Expect("CREATE TRIGGER");
    in.Name();
    steps->push_back(Text("CREATE TRIGGER ", trigger.Path(), in.rest()));
  }
}

void CreateTable(const Database& database, const Object& object, Table table, Steps* steps) {
  steps->push_back(Text("CREATE TABLE ", object.Path(), DefinitionsSql(table)));
  CreateIndexes(database, object, &table, /*only_new=*/false, steps);
  if (table.next_id.has_value()) SetCounter(object, table, *table.next_id, steps);
}

// SQL shows a missing value only as the default, so the columns get an unusual one for the scan. A
// row that really has that value causes a needless rebuild at worst.
void ScanForMissingValues(const Database& database, const Object& object, Table table,
                          const std::vector<size_t>& columns, Steps* steps) {
  constexpr char kMissing[] = "x'ff006d697373696e6700ff'";
  std::vector<std::string> names;
  for (const size_t position : columns) {
    table.columns[position].default_value = {.sql = kMissing};
    table.columns[position].fill.clear();
    names.push_back(table.columns[position].name);
  }
  Redefine(database, object, table, steps);
  steps->push_back(
      Text(kScanStep, object.Path(), " NOT INDEXED WHERE ", kMissing, " IN ", NamesSql(names)));
  ReplaceText(database, object, object.sql, steps);
}

void ChangeTable(const Database& database, const Object& object, const Table& before, Table after,
                 Method::Kind method, Steps* steps) {
  if (method == Method::kRebuild) {
    RebuildTable(database, object, before, after, DefinitionsSql(after), steps);
  } else {
    for (const Index& index : before.indexes) {
      const bool stays =
          std::ranges::count(after.indexes, index.stored_name, &Index::stored_name) > 0;
      if (index.is_in_table || stays) continue;
      steps->push_back("DROP INDEX " + Beside(object, index.stored_name).Path());
    }
    for (size_t i = before.columns.size(); i < after.columns.size(); ++i) {
      steps->push_back(
          Text("ALTER TABLE ", object.Path(), " ADD COLUMN ", ColumnSql(after.columns[i], after)));
    }
    for (const Index& index : after.indexes) {
      if (index.stored_name.empty() || index.stored_name != index.former_stored_name) continue;
      RenameIndex(database, *database.Find(index.stored_name), index, steps);
    }
    if (method == Method::kRedefine) Redefine(database, object, after, steps);
    CreateIndexes(database, object, &after, /*only_new=*/true, steps);
  }
  if (after.next_id.has_value()) SetCounter(object, after, *after.next_id, steps);
}

void RebuildTable(const Database& database, const Object& object, const Table& before, Table after,
                  std::string_view definitions, Steps* steps) {
  const Object spare = SpareOf(database, object);
  const auto fill = [&](const Object& to, const Object& from, const Copy& copy) {
    steps->push_back(Text("CREATE TABLE ", to.Path(), definitions));
    if (HasCounter(after)) steps->push_back(CopyCounter(to, from));
    steps->push_back(copy.Sql(to, from));
  };
  fill(spare, object, PlanCopy(database, before, after));
  steps->push_back("DROP TABLE " + object.Path());
  // SQLite renames nothing while a view or a trigger names a table that is missing. The setting
  // that allows it would not reach a replica in binlog mode.
  if (IsNamedElsewhere(database, object)) {
    for (Column& column : after.columns) column.is_added = false;
    fill(object, spare, PlanCopy({}, after, after));
    steps->push_back("DROP TABLE " + spare.Path());
  } else {
    steps->push_back(Text("ALTER TABLE ", spare.Path(), " RENAME TO ", Quoted(object.name)));
  }
  CreateIndexes(database, object, &after, /*only_new=*/false, steps);
  CreateTriggers(database, object, steps);
  CheckNewForeignKeys(database, object, after, steps);
}

void SetCounter(const Object& object, const Table& table, int64_t next_id, Steps* steps) {
  if (!HasCounter(table)) return;
  const std::string name = Literal(object.name);
  steps->push_back(Text("DELETE FROM ", Sequences(object), " WHERE name = ", name));
  steps->push_back(Text("INSERT INTO ", Sequences(object), " SELECT ", name, ", max(",
                        std::max<int64_t>(next_id, 1) - 1, ", coalesce(max(_rowid_), 0)) FROM ",
                        object.Path()));
}

}  // namespace sextant::schema

// See catalog.h.
#include "sql/schema/catalog.h"

#include "absl/strings/str_split.h"
#include "common/base/text.h"
#include "sql/schema/mysql_form.h"
#include "sql/schema/steps.h"
#include "sql/text/virtual_table.h"

namespace sextant::schema {
namespace {

using Rows = std::vector<sql::Row>;

template <typename T>
sql::Value OrNull(std::optional<T> value) {
  return value.has_value() ? sql::Value(*std::move(value)) : sql::Value();
}

sql::Value TextOrNull(std::string_view text) {
  return text.empty() ? sql::Value() : sql::Value(std::string(text));
}

bool IsNullable(const Table& table, const Column& column) {
  return !column.is_not_null && !table.IsKey(column.name);
}

bool IsVirtual(const Object& object) { return SqlReader(object.sql).Is("CREATE VIRTUAL"); }

// A dump has no rows of a FEDERATED table. That suits a virtual table that only shows those of
// another.
std::string EngineOf(const Object& object) {
  return IsVirtual(object) && sql::ShadowSuffixes(object.sql).empty() ? "FEDERATED" : "InnoDB";
}

// An R-Tree has its rowid as its first column.
bool IsFullText(const Object& object) {
  const std::set<std::string> parts =
      IsVirtual(object) ? sql::ShadowSuffixes(object.sql) : std::set<std::string>();
  return !parts.empty() && !parts.contains("node");
}

void AddTable(const Database& database, const Object& object, const Table& table, Rows* rows) {
  if (object.type == "view") {
    rows->push_back({object.name, "VIEW", {}, {}, {}, "VIEW"});
  } else {
    rows->push_back({object.name, "BASE TABLE", EngineOf(object), OrNull(table.next_id),
                     std::string(CollationOf(database, table)), table.comment});
  }
}

std::optional<int64_t> MostCharacters(const ColumnType& type) {
  if (!type.is_text() && !type.is_binary()) return std::nullopt;
  if (type.values.empty()) return type.bytes > 0 ? type.bytes : type.length;
  int64_t longest = 0, all = -1;
  for (const std::string& value : type.values) {
    longest = std::max(longest, std::ssize(value));
    all += std::ssize(value) + 1;
  }
  return type.family == Family::kEnum ? longest : all;
}

std::optional<int64_t> Precision(const ColumnType& type) {
  constexpr int64_t kDigitsByBytes[] = {0, 3, 5, 7, 10, 0, 0, 0, 19};
  if (type.family == Family::kInteger) {
    return kDigitsByBytes[type.bytes] + (type.bytes == 8 && type.is_unsigned ? 1 : 0);
  }
  if (type.family == Family::kFloat) return type.length.value_or(type.bytes == 4 ? 12 : 22);
  const bool is_given = type.family == Family::kDecimal || type.family == Family::kBit;
  return is_given ? type.length : std::nullopt;
}

std::string KeyOf(const Table& table, const Column& column) {
  if (table.IsKey(column.name)) return "PRI";
  std::string key;
  for (const Index& index : table.indexes) {
    if (!index.BeginsWith({column.name})) continue;
    if (index.is_unique && index.parts.size() == 1) return "UNI";
    key = "MUL";
  }
  return key;
}

// A full-text table refers to other rows by its rowid. Dumps keep a column that is INVISIBLE.
void AddColumns(const Database&, const Object& object, const Table& table, Rows* rows) {
  const Column rowid{.name = "rowid", .type = ParseColumnType("bigint")};
  const size_t count = table.columns.size();
  const bool shows_rowid = IsFullText(object);
  for (size_t i = 0; i < count + (shows_rowid ? 1 : 0); ++i) {
    const Column& column = i < count ? table.columns[i] : rowid;
    const ColumnType type = ShownType(column);
    const std::optional<int64_t> characters = MostCharacters(type);
    const int64_t character_bytes = type.is_text() && type.bytes == 0 ? 4 : 1;
    const bool has_fraction = type.family == Family::kDateTime || type.family == Family::kTime;
    const std::string_view collation = CollationOf(column);
    rows->push_back(
        {table.name, column.name, static_cast<int64_t>(i + 1), OrNull(ShownDefault(column)),
         IsNullable(table, column) ? "YES" : "NO", type.name, OrNull(characters),
         characters.has_value()
             ? sql::Value(std::min<int64_t>(*characters, 0xffffffff) * character_bytes)
             : sql::Value(),
         OrNull(Precision(type)), type.family == Family::kInteger ? int64_t{0} : OrNull(type.scale),
         has_fraction ? sql::Value(type.length.value_or(0)) : sql::Value(),
         TextOrNull(CharsetOf(collation)), TextOrNull(collation), type.Text(), KeyOf(table, column),
         i < count ? ShownExtra(column, table) : "INVISIBLE", column.comment,
         column.generated.sql.empty() ? "" : ShownExpression(column.generated, table)});
  }
}

// A key may spell a column's name in another case.
std::string OwnName(const Table& table, const std::string& name) {
  const Column* const column = table.Find(name);
  return column != nullptr ? column->name : name;
}

void AddStatistics(const Database&, const Object&, const Table& table, Rows* rows) {
  for (const Index* index : SortedIndexes(table)) {
    int64_t position = 0;
    for (const KeyPart& part : index->parts) {
      const Column* const column = table.Find(part.column);
      rows->push_back({table.name, int64_t{!index->is_unique}, index->name, ++position,
                       TextOrNull(OwnName(table, part.column)), part.is_descending ? "D" : "A",
                       part.prefix > 0 ? sql::Value(part.prefix) : sql::Value(),
                       column == nullptr || IsNullable(table, *column) ? "YES" : "", index->comment,
                       TextOrNull(ShownExpression(part.expression, table))});
    }
  }
}

void AddKeyColumns(const Database& database, const Object&, const Table& table, Rows* rows) {
  for (const Index* index : SortedIndexes(table)) {
    for (int64_t i = 0; index->is_unique && i < std::ssize(index->parts); ++i) {
      const std::string name = OwnName(table, index->parts[i].column);
      if (!name.empty()) rows->push_back({table.name, index->name, name, i + 1, {}, {}, {}, {}});
    }
  }
  for (const ForeignKey& key : table.foreign_keys) {
    std::vector<std::string> parents = database.ParentColumns(key);
    parents.resize(key.columns.size());
    for (int64_t i = 0; i < std::ssize(key.columns); ++i) {
      rows->push_back({table.name, key.name, OwnName(table, key.columns[i]), i + 1, i + 1, "main",
                       key.parent, TextOrNull(parents[i])});
    }
  }
}

void AddConstraints(const Database&, const Object&, const Table& table, Rows* rows) {
  for (const Index* index : SortedIndexes(table)) {
    if (!index->is_unique) continue;
    rows->push_back({table.name, index->name, index->is_primary() ? "PRIMARY KEY" : "UNIQUE"});
  }
  for (const ForeignKey& key : table.foreign_keys)
    rows->push_back({table.name, key.name, "FOREIGN KEY"});
  for (const Check& check : table.checks) rows->push_back({table.name, check.name, "CHECK"});
}

void AddReferences(const Database& database, const Object&, const Table& table, Rows* rows) {
  for (const ForeignKey& key : table.foreign_keys) {
    const Table parent = database.LoadOrEmpty(key.parent);
    const std::vector<const Index*> indexes = SortedIndexes(parent);
    const auto index = std::ranges::find_if(
        indexes, [&](const Index* one) { return one->BeginsWith(key.parent_columns); });
    rows->push_back({table.name, key.name, TextOrNull(index != indexes.end() ? (*index)->name : ""),
                     key.on_update.empty() ? "NO ACTION" : key.on_update,
                     key.on_delete.empty() ? "NO ACTION" : key.on_delete, key.parent});
  }
}

void AddChecks(const Database&, const Object&, const Table& table, Rows* rows) {
  for (const Check& check : table.checks) {
    rows->push_back({table.name, check.name, ShownCheck(check, table)});
  }
}

void AddDefinition(const Database& database, const Object& object, const Table& table, Rows* rows) {
  if (IsVirtual(object)) {
    // No definition: its rows cannot be read, so a dump would lose them.
    const bool is_contentless = sql::ModuleOption(object.sql, "CONTENT") == "";
    rows->push_back({object.name,
                     is_contentless ? sql::Value() : ShownExpression({.sql = object.sql}, table),
                     {}});
    return;
  }
  if (object.type != "view") {
    rows->push_back({object.name, ShowCreateTable(database, table), {}});
    return;
  }
  const std::string body = ShownBody(object);
  SqlReader query(body);
  if (query.Is("(")) query.Parenthesized();
  query.Accept("AS");
  rows->push_back({object.name, Text("CREATE VIEW ", Quoted(object.name), " ", body),
                   body.substr(query.Mark() - body.data())});
}

void AddTriggers(const Database& database, const Object& object, const Table&, Rows* rows) {
  for (const Object& trigger : database.objects) {
    if (!IsTriggerOf(trigger, object)) continue;
    const std::string body = ShownBody(trigger);
    SqlReader in(body);
    const std::string_view timing = in.AcceptAny({"BEFORE", "AFTER", "INSTEAD OF"});
    const std::string_view event = in.AcceptAny({"INSERT", "UPDATE", "DELETE"});
    while (!in.AtEnd() && !in.Accept("FOR EACH ROW") && !in.Is("BEGIN") && !in.Is("WHEN"))
      in.Take();
    rows->push_back({object.name, trigger.name, std::string(event),
                     body.substr(in.Mark() - body.data()),
                     std::string(timing.empty() ? "BEFORE" : timing),
                     Text("CREATE TRIGGER ", Quoted(trigger.name), " ", body)});
  }
}

constexpr CatalogTable kCatalogTables[] = {
    {"TABLES", "TABLE_NAME TABLE_TYPE ENGINE AUTO_INCREMENT# TABLE_COLLATION TABLE_COMMENT",
     AddTable},
    {"COLUMNS",
     "TABLE_NAME COLUMN_NAME ORDINAL_POSITION# COLUMN_DEFAULT IS_NULLABLE DATA_TYPE "
     "CHARACTER_MAXIMUM_LENGTH# CHARACTER_OCTET_LENGTH# NUMERIC_PRECISION# NUMERIC_SCALE# "
     "DATETIME_PRECISION# CHARACTER_SET_NAME COLLATION_NAME COLUMN_TYPE COLUMN_KEY EXTRA "
     "COLUMN_COMMENT GENERATION_EXPRESSION",
     AddColumns},
    {"STATISTICS",
     "TABLE_NAME NON_UNIQUE# INDEX_NAME SEQ_IN_INDEX# COLUMN_NAME COLLATION SUB_PART# NULLABLE "
     "INDEX_COMMENT EXPRESSION",
     AddStatistics},
    {"KEY_COLUMN_USAGE",
     "TABLE_NAME CONSTRAINT_NAME COLUMN_NAME ORDINAL_POSITION# POSITION_IN_UNIQUE_CONSTRAINT# "
     "REFERENCED_TABLE_SCHEMA REFERENCED_TABLE_NAME REFERENCED_COLUMN_NAME",
     AddKeyColumns},
    {"TABLE_CONSTRAINTS", "TABLE_NAME CONSTRAINT_NAME CONSTRAINT_TYPE", AddConstraints},
    {"REFERENTIAL_CONSTRAINTS",
     "TABLE_NAME CONSTRAINT_NAME UNIQUE_CONSTRAINT_NAME UPDATE_RULE DELETE_RULE "
     "REFERENCED_TABLE_NAME",
     AddReferences},
    {"CHECK_CONSTRAINTS", "TABLE_NAME CONSTRAINT_NAME CHECK_CLAUSE", AddChecks},
    {"DEFINITIONS", "TABLE_NAME DEFINITION VIEW_DEFINITION", AddDefinition},
    {"TRIGGERS",
     "TABLE_NAME TRIGGER_NAME EVENT_MANIPULATION ACTION_STATEMENT ACTION_TIMING DEFINITION",
     AddTriggers},
};

}  // namespace

std::string CatalogTable::Definition() const {
  std::string list;
  for (const absl::string_view column : absl::StrSplit(std::string(columns), ' ')) {
    list += Text(list.empty() ? "" : ", ", column.substr(0, column.find('#')),
                 column.back() == '#' ? " INT" : " VARCHAR COLLATE NOCASE");
  }
  return Text("CREATE TABLE `information_schema.", name, "`(", list, ")");
}

std::span<const CatalogTable> CatalogTables() { return kCatalogTables; }

}  // namespace sextant::schema

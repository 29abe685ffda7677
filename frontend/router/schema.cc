// See schema.h.
#include "frontend/router/schema.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_split.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/router/tokens.h"
#include "sql/schema/catalog.h"
#include "sql/schema/table.h"
#include "sql/shard/slot.h"

namespace sextant::shard {
namespace {

using schema::Lower;

int64_t IntegerAt(const sql::Row& row, size_t column) { return std::get<int64_t>(row[column]); }

std::string AffinityOf(std::string_view declared, bool is_strict) {
  const std::string type = Lower(declared);
  const auto has = [&](const char* part) { return type.find(part) != std::string::npos; };
  if (has("int")) return "INTEGER";
  if (has("char") || has("clob") || has("text")) return "TEXT";
  if (has("blob") || type.empty() || (is_strict && type == "any")) return "BLOB";
  return has("real") || has("floa") || has("doub") ? "REAL" : "NUMERIC";
}

absl::Status ReadColumns(LocalDb& plain, bool is_strict, Table* table) {
  ASSIGN_OR_RETURN(const auto rows,
                   plain.Query(Text("PRAGMA table_xinfo(", schema::Quoted(table->name), ")")));
  for (const sql::Row& row : rows) {
    const int64_t hidden = IntegerAt(row, 6);
    Column column{.name = sql::ToText(row[1]),
                  .affinity = AffinityOf(sql::ToText(row[2]), is_strict),
                  .is_not_null = IntegerAt(row, 3) != 0,
                  .is_generated = hidden >= 2,
                  .is_stored = hidden != 2,
                  .is_hidden = hidden == 1};
    const char* collation = nullptr;
    int is_autoincrement = 0;
    sqlite3_table_column_metadata(plain.db(), "main", table->name.c_str(), column.name.c_str(),
                                  nullptr, &collation, nullptr, nullptr, &is_autoincrement);
    column.collation = Lower(collation != nullptr ? collation : "binary");
    table->is_autoincrement |= is_autoincrement != 0;
    if (IntegerAt(row, 5) != 0) table->id = static_cast<int>(table->columns.size());
    table->columns.push_back(std::move(column));
  }
  return absl::OkStatus();
}

// A primary key without an index is the rowid.
absl::Status ReadUniqueKeys(LocalDb& plain, Table* table) {
  ASSIGN_OR_RETURN(const auto indexes,
                   plain.Query(Text("PRAGMA index_list(", schema::Quoted(table->name), ")")));
  for (const sql::Row& index : indexes) {
    if (IntegerAt(index, 2) == 0) continue;
    UniqueKey key{.name = sql::ToText(index[1]), .is_partial = IntegerAt(index, 4) != 0};
    ASSIGN_OR_RETURN(const auto parts,
                     plain.Query(Text("PRAGMA index_xinfo(", schema::Quoted(key.name), ")")));
    for (const sql::Row& part : parts) {
      if (IntegerAt(part, 5) == 0) break;
      key.parts.push_back({static_cast<int>(IntegerAt(part, 1)), Lower(sql::ToText(part[4]))});
    }
    (sql::ToText(index[3]) == "pk" ? table->primary_key : table->uniques.emplace_back()) = key;
  }
  if (table->is_virtual || !table->primary_key.parts.empty()) table->id = -1;
  if (table->id >= 0) table->primary_key.parts = {{table->id, table->columns[table->id].collation}};
  return absl::OkStatus();
}

absl::Status ReadForeignKeys(LocalDb& plain, const std::string& child, Schema* schema) {
  ASSIGN_OR_RETURN(const auto rows,
                   plain.Query(Text("PRAGMA foreign_key_list(", schema::Quoted(child), ")")));
  for (const sql::Row& row : rows) {
    if (IntegerAt(row, 1) == 0) {
      schema->foreign_keys.push_back({.child = child,
                                      .parent = sql::ToText(row[2]),
                                      .on_update = sql::ToText(row[5]),
                                      .on_delete = sql::ToText(row[6])});
    }
    ForeignKey& key = schema->foreign_keys.back();
    key.columns.push_back(sql::ToText(row[3]));
    key.parent_columns.push_back(row[4] == sql::Value() ? "" : sql::ToText(row[4]));
  }
  return absl::OkStatus();
}

// A trigger counts as writing every table that it names.
void FindReach(Schema* schema) {
  std::map<std::string, std::set<std::string>> next;
  for (const ForeignKey& key : schema->foreign_keys)
    next[Lower(key.parent)].insert(Lower(key.child));
  for (const SchemaObject& object : schema->objects) {
    if (object.type != "trigger") continue;
    const Tokens tokens(object.sql);
    for (size_t at = 0; at < tokens.size(); ++at) {
      if (tokens[at].CanBeName()) next[Lower(object.table)].insert(tokens[at].FoldedName());
    }
  }
  for (auto& [name, table] : schema->tables) {
    std::set<std::string> seen = {name};
    for (std::vector<std::string> open = {name}; !open.empty();) {
      const std::string one = std::move(open.back());
      open.pop_back();
      if (const Table* found = schema->Find(one); found != nullptr && found->is_sharded()) {
        table.reach.push_back(found->ForOrders());
      }
      for (const std::string& other : next[one]) {
        if (seen.insert(other).second) open.push_back(other);
      }
    }
  }
}

// They stand in for the virtual tables behind MySQL's information_schema.
absl::Status AddCatalogTables(LocalDb& plain) {
  for (const schema::CatalogTable& table : schema::CatalogTables()) {
    std::string columns;
    const std::string names(table.columns);
    for (const absl::string_view name : absl::StrSplit(names, ' ')) {
      columns += Text(columns.empty() ? "" : ", ", name.substr(0, name.find('#')),
                      name.back() == '#' ? " INT" : " VARCHAR COLLATE NOCASE");
    }
    RETURN_IF_ERROR(
        plain.Run(Text("CREATE TABLE `information_schema.", table.name, "`(", columns, ")")));
  }
  return absl::OkStatus();
}

}  // namespace

std::string Column::Definition() const {
  return Text(schema::Quoted(name), " ", affinity, is_hidden ? " HIDDEN" : "", " COLLATE ",
              schema::Quoted(collation));
}

bool UniqueKey::Has(int column) const {
  return std::ranges::find(parts, column, &Part::column) != parts.end();
}

int Table::Find(std::string_view column) const {
  const auto found = schema::FindNamed(columns, column);
  return found != columns.end() ? static_cast<int>(found - columns.begin()) : -1;
}

std::string Table::Path() const { return "main." + schema::Quoted(name); }

std::string Table::Quoted(int column) const { return schema::Quoted(columns[column].name); }

std::string Table::Quoted(const UniqueKey::Part& part) const {
  return Text(Quoted(part.column), " COLLATE ", schema::Quoted(part.collation));
}

const Table* Schema::Find(std::string_view table) const {
  const auto found = tables.find(Lower(table));
  return found != tables.end() ? &found->second : nullptr;
}

const SchemaObject* Schema::FindObject(std::string_view table) const {
  const auto found = std::ranges::find_if(objects, [table](const SchemaObject& object) {
    return object.type == "table" && schema::IsSameName(object.name, table);
  });
  return found != objects.end() ? &*found : nullptr;
}

std::string Schema::OwnRows(const Table& table, ShardNumber shard) const {
  if (!table.is_sharded() || map.shards[shard].is_swept) return "";
  return Text("sextant_shard_owns(", table.Quoted(table.key), ", '",
              SlotsText(map.shards[shard].slots), "')");
}

absl::Status DescribeTables(LocalDb& plain, Schema* schema) {
  ASSIGN_OR_RETURN(const auto listed, plain.Query("PRAGMA main.table_list"));
  for (const sql::Row& row : listed) {
    Table table{.name = sql::ToText(row[1]), .is_virtual = sql::ToText(row[2]) == "virtual"};
    const std::string name = Lower(table.name);
    if (sql::ToText(row[2]) == "view" || name.starts_with("sqlite_")) continue;
    RETURN_IF_ERROR(ReadColumns(plain, /*is_strict=*/IntegerAt(row, 5) != 0, &table));
    RETURN_IF_ERROR(ReadUniqueKeys(plain, &table));
    RETURN_IF_ERROR(ReadForeignKeys(plain, table.name, schema));
    for (const char* rowid : {"oid", "rowid", "_rowid_"}) {
      if (IntegerAt(row, 4) == 0 && table.Find(rowid) < 0) table.rowid = rowid;
    }
    if (const auto key = schema->map.keys.find(name); key != schema->map.keys.end()) {
      table.key = table.Find(key->second);
    }
    // No shard has real rows to page through there.
    table.is_virtual |= name.starts_with("information_schema.");
    schema->tables[name] = std::move(table);
  }
  FindReach(schema);
  schema->has_view_with_collate = std::ranges::any_of(schema->objects, [](const auto& object) {
    return object.type == "view" && Tokens(object.sql).Count({"COLLATE"}) > 0;
  });
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<LocalDb>> OpenPlain(const Schema& schema, const Definer& define) {
  ASSIGN_OR_RETURN(std::unique_ptr<LocalDb> plain, LocalDb::Open());
  // Virtual tables may need others, and make their shadow tables themselves.
  const auto turn_of = [&](const SchemaObject& object) {
    if (object.type != "table") return object.type == "trigger" ? 4 : 3;
    if (object.is_virtual_table()) return 1;
    const auto may_own = [&](const SchemaObject& owner) {
      return owner.is_virtual_table() && object.name.starts_with(owner.name + "_");
    };
    return std::ranges::any_of(schema.objects, may_own) ? 2 : 0;
  };
  std::multimap<int, const SchemaObject*> ordered;
  for (const SchemaObject& object : schema.objects) ordered.emplace(turn_of(object), &object);
  RETURN_IF_ERROR(plain->Run("BEGIN"));
  RETURN_IF_ERROR(AddCatalogTables(*plain));
  for (const auto& [turn, object] : ordered) {
    const std::string sql = define ? define(*object) : object->sql;
    const bool exists =
        turn == 2 && plain->Prepare(Text("SELECT 1 FROM ", schema::Quoted(object->name))).ok();
    if (sql.empty() || exists) continue;
    // Only this mode lets a name begin with sqlite_.
    sqlite3_db_config(plain->db(), SQLITE_DBCONFIG_WRITABLE_SCHEMA,
                      object->name == sql::kSettingsTable ? 1 : 0, nullptr);
    const absl::Status made = plain->Run(sql);
    sqlite3_db_config(plain->db(), SQLITE_DBCONFIG_WRITABLE_SCHEMA, 0, nullptr);
    if (!made.ok()) {
      return absl::Status(made.code(), Text("the router cannot read the ", object->type, " ",
                                            object->name, ": ", made.message()));
    }
  }
  RETURN_IF_ERROR(plain->Run("COMMIT"));
  return plain;
}

bool DiffersByShard(std::string_view lower_name) {
  static constexpr std::string_view kNames[] = {
      "sqlite_sequence",       "pragma_foreign_key_check", "pragma_integrity_check",
      "pragma_quick_check",    "pragma_page_count",        "pragma_freelist_count",
      "pragma_schema_version", "pragma_data_version",      "pragma_optimize"};
  return std::ranges::find(kNames, lower_name) != std::end(kNames);
}

}  // namespace sextant::shard

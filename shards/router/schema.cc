// See schema.h.
#include "shards/router/schema.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "shards/router/tokens.h"
#include "sql/schema/catalog.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/slot.h"

namespace sextant::shard {
namespace {

using schema::Lower;

absl::Status ReadForeignKeys(LocalDb& plain, const std::string& child, Schema* schema) {
  ASSIGN_OR_RETURN(const auto rows,
                   plain.Query(Text("PRAGMA foreign_key_list(", schema::Quoted(child), ")")));
  for (const sql::Row& row : rows) {
    if (std::get<int64_t>(row[1]) == 0) {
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

}  // namespace

std::string DefinitionOf(const Column& column) {
  return Text(schema::Quoted(column.name), " ", TypeWith(column.affinity),
              column.is_hidden ? " HIDDEN" : "", " COLLATE ", schema::Quoted(column.collation));
}

std::string Table::Path() const { return "main." + schema::Quoted(name); }

std::string Table::Quoted(int column) const { return schema::Quoted(columns[column].name); }

std::string Table::Quoted(const UniqueKey::Part& part) const {
  return Text(Quoted(part.column), " COLLATE ", schema::Quoted(part.collation));
}

int ForeignKey::ParentColumn(const Table& of_parent, size_t i) const {
  const std::vector<UniqueKey::Part>& primary = of_parent.primary_key.parts;
  return parent_columns[i].empty() && i < primary.size() ? primary[i].column
                                                         : of_parent.Find(parent_columns[i]);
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
  if (!table.is_sharded() || map.at(shard).is_swept) return "";
  return OwnsSql(table.columns[table.key].name, map.at(shard).slots, table.key_collation);
}

absl::Status DescribeTables(LocalDb& plain, Schema* schema) {
  std::vector<sql::TableDescription> described;
  if (sql::DescribeTables(plain.db(), &described) != SQLITE_OK) return plain.LastError();
  for (sql::TableDescription& description : described) {
    Table table{std::move(description)};
    const std::string name = Lower(table.name);
    if (table.kind == Table::Kind::kView || name.starts_with("sqlite_")) continue;
    if (const UniqueKey* const index = table.primary_index()) table.primary_key = *index;
    if (const int id = table.rowid_column; id >= 0) {
      table.primary_key.parts = {{id, table.columns[id].collation}};
    }
    RETURN_IF_ERROR(ReadForeignKeys(plain, table.name, schema));
    for (const char* rowid : {"oid", "rowid", "_rowid_"}) {
      if (table.has_rowid && table.Find(rowid) < 0) table.rowid = rowid;
    }
    if (const auto key = schema->map.keys.find(name); key != schema->map.keys.end()) {
      table.key = table.Find(key->second);
      if (table.is_sharded())
        table.key_collation = SlotCollation(table.columns[table.key].collation);
    }
    // No shard has real rows to page through there.
    if (name.starts_with("information_schema.")) table.kind = Table::Kind::kVirtual;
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
  // They stand in for the virtual tables behind MySQL's information_schema.
  for (const schema::CatalogTable& table : schema::CatalogTables()) {
    RETURN_IF_ERROR(plain->Run(table.Definition()));
  }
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

// See model.h.
#include "shards/router/model.h"

#include <algorithm>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/schema/sql_reader.h"

namespace sextant::shard {
namespace {

// Two rows for each key also keep skip-scans away.
constexpr char kModelStatistics[] = "1000000000000 2 1 1 1 1 noskipscan";

std::string KeyFirst(const Table& table, UniqueKey key) {
  if (!key.Has(table.key)) key.parts.push_back({table.key, table.columns[table.key].collation});
  std::stable_partition(key.parts.begin(), key.parts.end(),
                        [&](const auto& part) { return part.column == table.key; });
  std::string list;
  for (const UniqueKey::Part& part : key.parts)
    list += Text(list.empty() ? "" : ", ", table.Quoted(part));
  return list;
}

// Generated columns become ordinary ones, whose values SQLite cannot foresee.
std::string ModelDefinition(const Table& table) {
  std::string sql = Text("CREATE TABLE ", table.Path(), "(");
  for (const Column& column : table.columns) sql += DefinitionOf(column) + ", ";
  for (const UniqueKey& key : table.indexes) {
    if (!key.is_unique || key.is_primary) continue;
    const auto is_expression = [](const UniqueKey::Part& part) { return part.column < 0; };
    if (key.is_partial || std::ranges::any_of(key.parts, is_expression)) continue;
    sql += Text("UNIQUE(", KeyFirst(table, key), "), ");
  }
  return Text(sql, "PRIMARY KEY(", KeyFirst(table, table.primary_key), ")) WITHOUT ROWID");
}

}  // namespace

absl::StatusOr<std::unique_ptr<Model>> Model::Open(const Schema& schema) {
  const auto define = [&](const SchemaObject& object) {
    const Table* const table = schema.Find(object.table);
    if (table == nullptr || !table->is_sharded()) return object.sql;
    return object.type == "table" ? ModelDefinition(*table) : std::string();
  };
  auto model = std::make_unique<Model>();
  ASSIGN_OR_RETURN(model->db, OpenPlain(schema, define));
  LocalDb& db = *model->db;
  RETURN_IF_ERROR(db.Run("PRAGMA automatic_index = OFF"));
  RETURN_IF_ERROR(db.Run("ANALYZE sqlite_schema"));  // creates sqlite_stat1
  ASSIGN_OR_RETURN(const auto trees,
                   db.Query("SELECT tbl_name, name, rootpage FROM sqlite_schema"));
  std::vector<sql::Row> statistics;
  for (const sql::Row& tree : trees) {
    const Table* const table = schema.Find(sql::ToText(tree[0]));
    if (table == nullptr || !table->is_sharded()) continue;
    const auto root = static_cast<int>(std::get<int64_t>(tree[2]));
    model->roots.insert(root);
    model->roots_by_collation[table->key_collation].insert(root);
    statistics.push_back({tree[0], tree[1], kModelStatistics});
  }
  RETURN_IF_ERROR(db.Insert("INSERT INTO sqlite_stat1 VALUES(?, ?, ?)", statistics));
  RETURN_IF_ERROR(db.Run("ANALYZE sqlite_schema"));  // reads it
  return model;
}

bool Model::TouchesShardedTable(const std::string& sql) const {
  const auto programs = db->List(sql);
  const auto opens = [this](const Program& program) { return OpensAny(program, roots); };
  return !programs.ok() || std::ranges::any_of(*programs, opens);
}

std::set<sql::Collation> Model::CollationsOf(const Program& program) const {
  std::set<sql::Collation> collations;
  for (const auto& [collation, some] : roots_by_collation) {
    if (OpensAny(program, some)) collations.insert(collation);
  }
  return collations;
}

absl::StatusOr<KeysByCursor> Model::KeysOf(const std::string& sql) const {
  ASSIGN_OR_RETURN(const std::vector<Program> programs, db->List(sql));
  const std::set<sql::Collation> collations = CollationsOf(programs[0]);
  if (collations.empty()) return KeysByCursor();
  ASSIGN_OR_RETURN(KeysByCursor keys, Prove(programs[0], roots));
  for (auto& [cursor, sought] : keys) {
    sought.is_any |= collations.size() > 1;  // one key may then lie on two shards
    sought.collation = *collations.begin();
  }
  return keys;
}

// One for the table, and one for each of its b-trees.
absl::StatusOr<int> Model::LastOwnCursor(const Table& table) const {
  ASSIGN_OR_RETURN(const auto indexes,
                   db->Query(Text("PRAGMA index_list(", schema::Quoted(table.name), ")")));
  return static_cast<int>(indexes.size());
}

}  // namespace sextant::shard

// See rules.h.
#include "shards/router/rules.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "shards/router/failure.h"
#include "shards/router/model.h"
#include "shards/router/tokens.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/own_tables.h"
#include "sql/shard/slot.h"

namespace sextant::shard {
namespace {

absl::Status CheckShardedTable(const Table& table) {
  const Column& key = table.columns[table.key];
  const auto refuse = [&](const std::string& why) {
    return Cannot(Text("shard ", table.name, " by ", key.name), why);
  };
  if (table.is_virtual()) return refuse("a virtual table is always copied");
  if (key.is_generated || key.affinity == sql::Affinity::kReal) {
    return refuse("choose a column that is neither generated nor REAL");
  }
  if (!std::all_of(table.columns.begin(), table.columns.begin() + table.key,
                   [](const Column& column) { return column.is_stored; })) {
    return refuse("define the key before the VIRTUAL columns");
  }
  if (table.primary_key.parts.empty()) return refuse("give the table a primary key");
  for (const UniqueKey::Part& part : table.primary_key.parts) {
    const int column = part.column;
    if (column == table.key || column == table.rowid_column || table.columns[column].is_not_null)
      continue;
    return refuse(Text("declare ", table.columns[column].name, " of the primary key NOT NULL"));
  }
  if (!table.primary_key.Has(table.key) && !table.is_autoincrement()) {
    return refuse("add the key to the primary key, or make that an AUTOINCREMENT id");
  }
  for (const UniqueKey& index : table.indexes) {
    for (const UniqueKey::Part& part : index.parts) {
      if (index.is_unique && part.column == table.key &&
          SlotCollation(part.collation) != table.key_collation) {
        return refuse(Text("give the key its own collation in the index ", index.name));
      }
    }
    if (!index.is_unique || index.is_primary || index.Has(table.key)) continue;
    return refuse(Text("no shard could check the unique index ", index.name,
                       " by itself; add the key to it"));
  }
  return absl::OkStatus();
}

absl::Status CheckForeignKey(const Schema& schema, const ForeignKey& key) {
  const Table& child = *schema.Find(key.child);
  const Table* const parent = schema.Find(key.parent);
  if (parent == nullptr) return absl::OkStatus();
  const auto refuse = [&](const char* why) {
    return Cannot(Text("have the foreign key from ", child.name, " to ", parent->name), why);
  };
  const auto resets = [](const std::string& action) { return action.starts_with("SET"); };
  bool pairs_keys = false;
  for (size_t i = 0; i < key.columns.size(); ++i) {
    const int from = child.Find(key.columns[i]);
    const int to = key.ParentColumn(*parent, i);
    const bool is_pair = parent->is_sharded() && from == child.key && to == parent->key;
    if (is_pair && child.key_collation != parent->key_collation) {
      return refuse("give both shard keys the same collation");
    }
    pairs_keys |= is_pair;
    const bool changes =
        resets(key.on_delete) || resets(key.on_update) || (key.on_update == "CASCADE" && !is_pair);
    if (child.is_sharded() && (from == child.key || from == child.rowid_column) && changes) {
      return refuse("its action would change a shard key or an id; remove the action");
    }
  }
  if (!parent->is_sharded() || pairs_keys) return absl::OkStatus();
  return refuse("it must pair shard key with shard key, or refer to a copied table");
}

// Statements that fire every trigger of a table or view.
std::vector<std::string> FiringStatements(LocalDb& plain, const std::string& name) {
  const std::string table = schema::Quoted(name);
  std::string assignments;
  std::vector<Column> columns;
  sql::DescribeColumns(plain.db(), "main", name, &columns);  // a view without its tables has none
  for (const Column& described : columns) {
    if (!described.is_plain()) continue;
    const std::string column = schema::Quoted(described.name);
    assignments += Text(assignments.empty() ? "" : ", ", column, " = ", column);
  }
  std::vector<std::string> statements = {Text("INSERT INTO ", table, " DEFAULT VALUES"),
                                         Text("UPDATE ", table, " SET ", assignments),
                                         Text("DELETE FROM ", table)};
  // What SQLite cannot compile, it cannot run. A change of the schema has it judged again.
  std::erase_if(statements, [&](const std::string& sql) { return !plain.Prepare(sql).ok(); });
  return statements;
}

// Why the trigger of a sharded table, which is in the model, does not keep to its row's key.
std::string FaultOfTrigger(const Schema& schema, const Model& model, const Table& table,
                           const std::string& fire) {
  Uses uses;
  const auto programs = model.db->List(fire, &uses);
  if (!programs.ok()) return std::string(programs.status().message());
  if (const char* name = uses.Calls({"last_insert_rowid", "changes", "total_changes"})) {
    return Text("it calls ", name, "()");
  }
  for (const Uses::Access& access : uses.accesses) {
    if (access.action == SQLITE_READ || access.within.empty()) continue;
    const Table* const written = schema.Find(access.table);
    if (written == nullptr || !written->is_sharded())
      return Text("it writes the copied table ", access.table);
    const bool sets_id =
        access.action == SQLITE_INSERT || written->Find(access.column) == written->rowid_column;
    if (written->has_id_beside_key() && sets_id) return Text("it makes ids of ", written->name);
  }
  const int old_key = table.key + 1;
  const int new_key = old_key + static_cast<int>(table.columns.size()) + 1;
  for (size_t i = 1; i < programs->size(); ++i) {
    for (const sql::Collation collation : model.CollationsOf((*programs)[i])) {
      if (collation != table.key_collation)
        return "it uses a table whose key has another collation";
    }
    const auto keys = Prove((*programs)[i], model.roots, {old_key, new_key});
    if (!keys.ok()) return std::string(keys.status().message());
    if (std::ranges::any_of(*keys, [](const auto& one) { return !one.second.empty(); })) {
      return "it may reach rows that have neither OLD's nor NEW's key";
    }
  }
  return "";
}

absl::Status CheckTrigger(const Schema& schema, LocalDb& plain, const Model& model,
                          const SchemaObject& trigger) {
  const Table* const table = schema.Find(trigger.table);
  const bool is_sharded = table != nullptr && table->is_sharded();
  RETURN_IF_ERROR(model.db->Run("BEGIN"));
  if (is_sharded) RETURN_IF_ERROR(model.db->Run(trigger.sql));
  for (const std::string& fire : FiringStatements(plain, trigger.table)) {
    if (!is_sharded && model.TouchesShardedTable(fire)) {
      return Cannot(Text("have the triggers of ", trigger.table),
                    "those of views and copied tables can use only copied tables");
    }
    const std::string fault = is_sharded ? FaultOfTrigger(schema, model, *table, fire) : "";
    if (!fault.empty()) return Cannot(Text("have the trigger ", trigger.name), fault);
  }
  return model.db->Run("ROLLBACK");
}

// A full-text index reads its content table behind the back of any plan.
absl::Status CheckContent(const Schema& schema, const SchemaObject& object) {
  const Tokens tokens(object.sql);
  for (size_t at = 0; at + 2 < tokens.size(); ++at) {
    if (!tokens[at].Is("CONTENT") || !tokens[at + 1].Is("=")) continue;
    const std::string name = tokens[at + 2].FoldedName();
    const Table* const content = schema.Find(name);
    if (!name.empty() && (content == nullptr || content->is_sharded())) {
      return Cannot(Text("have the virtual table ", object.name),
                    "its content must be a copied table");
    }
  }
  return absl::OkStatus();
}

}  // namespace

bool HasFailClause(std::string_view sql) {
  sql::Lexer lexer(sql);
  sql::Token second_last;
  sql::Token last;
  for (sql::Token token = lexer.Next(); token.kind != sql::Token::kEnd; token = lexer.Next()) {
    const bool is_clause = last.Is("CONFLICT") || (last.Is("(") && second_last.Is("RAISE")) ||
                           (last.Is("OR") && second_last.IsAnyOf({"INSERT", "UPDATE"}));
    if (token.Is("FAIL") && is_clause) return true;
    second_last = std::exchange(last, token);
  }
  return false;
}

absl::Status CheckOwnNames(const Schema& schema) {
  for (const SchemaObject& object : schema.objects) {
    if (!IsOwnName(schema::Lower(object.name)) || IsOwnDefinition(object.sql)) continue;
    return Cannot(Text("have your ", object.type, " ", object.name),
                  "give it another name, because Sextant needs this one");
  }
  return absl::OkStatus();
}

absl::Status CheckRules(const Schema& schema, LocalDb& plain) {
  RETURN_IF_ERROR(CheckOwnNames(schema));
  for (const auto& [name, column] : schema.map.keys) {
    const Table* const table = schema.Find(name);
    if (table == nullptr || !table->is_sharded()) {
      return Cannot(Text("do without the shard key ", name, ".", column),
                    schema.map.shards.size() > 1
                        ? "keep that column, or copy the rows into a table with another key"
                        : Text("restore that column, or run PRAGMA drop_shard_key('", name, "')"));
    }
    RETURN_IF_ERROR(CheckShardedTable(*table));
  }
  for (const ForeignKey& key : schema.foreign_keys) RETURN_IF_ERROR(CheckForeignKey(schema, key));
  ASSIGN_OR_RETURN(const std::unique_ptr<Model> model, Model::Open(schema));
  for (const SchemaObject& object : schema.objects) {
    if (HasFailClause(object.sql)) {
      return Cannot(Text("have FAIL in the ", object.type, " ", object.name), "use ABORT");
    }
    if (object.type == "trigger") RETURN_IF_ERROR(CheckTrigger(schema, plain, *model, object));
    if (object.is_virtual_table()) RETURN_IF_ERROR(CheckContent(schema, object));
  }
  return absl::OkStatus();
}

}  // namespace sextant::shard

// See key_changes.h.
#include "shards/router/key_changes.h"

#include <algorithm>
#include <optional>

#include "common/base/text.h"
#include "shards/router/failure.h"
#include "sql/schema/shard_key_comment.h"
#include "sql/schema/sql_reader.h"

namespace sextant::shard {
namespace {

// [main.]name
std::string TakeTableName(const Tokens& tokens, size_t* at) {
  if (tokens[*at + 1].Is(".")) *at += 2;
  return tokens.NameAt((*at)++);
}

// Behind RENAME, CHANGE or ALTER.
void ReadRenamingClause(const Tokens& tokens, size_t at, Renames* renames) {
  const sql::Token verb = tokens[at - 1];
  const bool names_column = tokens[at].Is("COLUMN");
  if (names_column) ++at;
  if (verb.Is("CHANGE")) {
    renames->columns[tokens.NameAt(at)] = tokens.NameAt(at + 1);
  } else if (tokens[at + 1].Is("TO")) {
    renames->columns[tokens.NameAt(at)] = tokens.NameAt(at + 2);
  } else if (verb.Is("RENAME") && !names_column && !tokens[at].IsAnyOf({"INDEX", "KEY"})) {
    if (tokens[at].IsAnyOf({"TO", "AS"})) ++at;
    renames->tables = {{renames->altered, TakeTableName(tokens, &at)}};
  }
}

// The ordinary table that is new; null: there is none.
const Table* CreatedTable(const Schema& before, const Schema& after) {
  for (const auto& [name, table] : after.tables) {
    if (table.kind == Table::Kind::kTable && !before.tables.contains(name)) return &table;
  }
  return nullptr;
}

// Of MySQL's CREATE TABLE name LIKE other; null: it is no such statement.
const Table* PatternOf(const Tokens& create, const Schema& schema) {
  size_t at = create[2].Is("IF") ? 5 : 2;
  TakeTableName(create, &at);
  if (create[at].Is("(")) ++at;
  return create[at++].Is("LIKE") ? schema.Find(TakeTableName(create, &at)) : nullptr;
}

// The column that a new table needs as its key, or has from its pattern; -1: there is none.
int KeyOfNewTable(const Tokens& create, const Table& table, const Schema& schema) {
  if (const Table* const pattern = PatternOf(create, schema)) return pattern->key;
  bool is_expected = std::ranges::any_of(schema.objects, [&](const SchemaObject& object) {
    const Table* const owner = schema.Find(object.table);
    return object.type == "trigger" && owner != nullptr && owner->is_sharded() &&
           schema::HasName(object.sql, table.name);
  });
  for (const ForeignKey& key : schema.foreign_keys) {
    const Table* const child = schema.Find(key.child);
    const Table* const parent = schema.Find(key.parent);
    is_expected |= parent == &table && child->is_sharded();
    if (child != &table || parent == nullptr || !parent->is_sharded()) continue;
    for (size_t i = 0; i < key.columns.size(); ++i) {
      if (key.ParentColumn(*parent, i) == parent->key) return table.Find(key.columns[i]);
    }
  }
  const auto former = schema.former_keys.find(schema::Lower(table.name));
  return is_expected && former != schema.former_keys.end() ? table.Find(former->second) : -1;
}

std::string AdviceOnLostKey(const std::string& table, const std::string& former_name) {
  return Text("name its key with PRAGMA shard_key('", table,
              ".column') while it is empty, or run PRAGMA drop_shard_key('", former_name,
              "') to have it copied");
}

}  // namespace

Renames::Renames(const Tokens& tokens) {
  size_t at = 2;
  if (!tokens[1].Is("TABLE")) return;
  if (tokens[0].Is("ALTER")) altered = TakeTableName(tokens, &at);
  for (; at < tokens.size(); at = tokens.Find({","}, at) + 1) {
    if (tokens[0].Is("RENAME")) {
      std::string from = TakeTableName(tokens, &at);
      tables.emplace_back(std::move(from), TakeTableName(tokens, &++at));
    } else if (!altered.empty() && tokens[at].IsAnyOf({"RENAME", "CHANGE", "ALTER"})) {
      ReadRenamingClause(tokens, at + 1, this);
    } else if (tokens[at].Is("DROP")) {
      const size_t name = at + (tokens[at + 1].Is("COLUMN") ? 2 : 1);
      dropped.insert(tokens.NameAt(name + (tokens[name].Is("IF") ? 2 : 0)));
    }
  }
}

std::string Renames::OfTable(std::string table) const {
  for (const auto& [from, to] : tables) {
    if (table == from) table = to;
  }
  return table;
}

std::string Renames::OfColumn(const std::string& column) const {
  return columns.contains(column) ? columns.at(column) : column;
}

absl::StatusOr<KeyNames> KeysAfter(const Tokens& statement, const Schema& before,
                                   const Schema& after) {
  const Renames renames(statement);
  KeyNames keys{.former = before.former_keys};
  for (const auto& [table, column] : before.map.keys) {
    keys.former[table] = column;
    if (statement[0].Is("DROP") && after.Find(table) == nullptr) continue;
    keys.current[renames.OfTable(table)] =
        table == renames.altered ? renames.OfColumn(column) : column;
  }
  if (const Table* const table =
          statement[0].Is("CREATE") ? CreatedTable(before, after) : nullptr) {
    const std::optional<std::string> dumped =
        schema::ShardKeyIn({statement[1].text.data(), statement[2].text.data()});
    const int key =
        dumped.has_value() ? table->Find(*dumped) : KeyOfNewTable(statement, *table, after);
    if (dumped.has_value() && key < 0) {
      return absl::InvalidArgumentError(
          Text("there is no column ", *dumped, ": correct the table's comment SHARD KEY"));
    }
    if (key >= 0)
      keys.current[schema::Lower(table->name)] = schema::Lower(table->columns[key].name);
  }
  for (const auto& [table, column] : keys.current) keys.former.erase(table);
  for (const auto& [name, table] : before.tables) {
    const std::string new_name = renames.OfTable(name);
    if (new_name == name || !keys.former.contains(new_name)) continue;
    return Cannot(Text("let the copied table ", table.name, " replace ", new_name,
                       ", which was sharded by ", keys.former.at(new_name)),
                  AdviceOnLostKey(table.name, new_name));
  }
  return keys;
}

std::string WarningOfLostKey(const Schema& before, const Schema& after) {
  for (const auto& [name, column] : after.former_keys) {
    if (before.tables.contains(name) || !after.tables.contains(name)) continue;
    return Text("the last table ", name, " was sharded by ", column,
                ", and this one is copied to every shard until it gets a key");
  }
  return "";
}

absl::StatusOr<std::string> KeyToKeep(const Schema& schema, const Plan& insert) {
  if (const std::optional<TableCopy>& copy = insert.insert.copy;
      copy.has_value() && !copy->has_filter) {
    const auto is_kept = [&](const UniqueKey::Part& part) { return copy->heirs[part.column] >= 0; };
    const int key = copy->heirs[copy->from->key];
    if (key >= 0 && std::ranges::all_of(copy->from->primary_key.parts, is_kept))
      return insert.table->columns[key].name;
  }
  const auto former = schema.former_keys.find(schema::Lower(insert.table->name));
  if (former == schema.former_keys.end()) return "";
  return Cannot(Text("fill the copied table ", insert.table->name, ", whose name was sharded by ",
                     former->second),
                AdviceOnLostKey(insert.table->name, former->first));
}

}  // namespace sextant::shard

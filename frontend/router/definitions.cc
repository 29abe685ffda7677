// The part of StatementRun that changes the schema, the settings, the shard keys or the users.
//
// All shards make the change in one transaction. The router then reads what has become of the
// schema, and undoes the change if that breaks a rule.
#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/router/failure.h"
#include "frontend/router/rules.h"
#include "frontend/router/statement_run.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/own_tables.h"
#include "sql/shard/slot.h"

namespace sextant::shard {
namespace {

bool Names(const Tokens& tokens, const Table& table) {
  const std::string name = schema::Lower(table.name);
  for (size_t at = 0; at < tokens.size(); ++at) {
    if (tokens[at].CanBeName() && tokens[at].FoldedName() == name) return true;
  }
  return false;
}

bool RenamesTable(const Tokens& tokens) {
  for (size_t at = tokens.Find({"RENAME"}); at < tokens.size();
       at = tokens.Find({"RENAME"}, at + 1)) {
    const bool is_column = tokens[at + 2].Is("TO") && !tokens[at + 1].Is("TABLE");
    if (!is_column && !tokens[at + 1].IsAnyOf({"COLUMN", "INDEX", "KEY"})) return true;
  }
  return false;
}

// "orders.customer, customers.id"
absl::Status AddKeys(const Schema& schema, const std::string& list, ShardMap* map) {
  for (const absl::string_view item : absl::StrSplit(list, ',')) {
    const std::string_view key = View(absl::StripAsciiWhitespace(item));
    const size_t dot = std::min(key.rfind('.'), key.size());
    const Table* const table = schema.Find(key.substr(0, dot));
    const int column = table != nullptr && dot < key.size() ? table->Find(key.substr(dot + 1)) : -1;
    if (column < 0 || IsOwnName(schema::Lower(table->name))) {
      return absl::InvalidArgumentError(
          Text("there is no column ", key, ": name one as in PRAGMA shard_key('orders.customer')"));
    }
    map->keys[schema::Lower(table->name)] = schema::Lower(table->columns[column].name);
  }
  return absl::OkStatus();
}

}  // namespace

StatementRun::Result StatementRun::Define(const sql::Statement& statement) {
  RETURN_IF_ERROR(CheckMayWrite());
  const Tokens tokens(statement.sql);
  RETURN_IF_ERROR(CheckDefinition(statement, tokens));
  std::vector<sql::Statement> statements = {statement};
  NewOrders(Orders::kUnwatched).AttachTo(statements.data());
  if (tokens[0].Is("DROP") && !schema().map.keys.empty()) {
    statements.push_back(
        {"DELETE FROM main.sextant_shard_keys WHERE table_name NOT IN "
         "(SELECT lower(name) FROM main.sqlite_schema WHERE type = 'table')"});
  }
  const Schema before = schema();
  ASSIGN_OR_RETURN(sql::StatementResult result, ChangeCatalog(std::move(statements)));
  RETURN_IF_ERROR(transaction_.catalog()->CheckRules());
  if (tokens[0].IsAnyOf({"ALTER", "RENAME"})) RETURN_IF_ERROR(CheckAltered(before, tokens));
  return result;
}

absl::Status StatementRun::CheckDefinition(const sql::Statement& statement, const Tokens& tokens) {
  if (tokens[1].Is("DATABASE") && transaction_.is_open()) {
    return absl::InvalidArgumentError("settings cannot change in a transaction: end it first");
  }
  const size_t body = tokens.Find({"(", "AS", "BEGIN"});
  for (size_t at = 0; at < tokens.size(); ++at) {
    const std::string name = tokens[at].CanBeName() ? tokens[at].FoldedName() : "";
    const bool is_temporary =
        (at == 1 && tokens[0].Is("CREATE") && tokens[1].IsAnyOf({"TEMP", "TEMPORARY"})) ||
        (at < body && name == "temp" && tokens[at + 1].Is("."));
    if (is_temporary) return Cannot("have temporary objects", "use an ordinary table, or WITH");
    if (IsOwnName(name)) {
      return absl::PermissionDeniedError(
          Text("the tables of shards belong to Sextant: do not use the name ", name));
    }
  }
  const auto is_renamed = [&](const auto& one) {
    return one.second.is_sharded() && Names(tokens, one.second);
  };
  if (RenamesTable(tokens) && std::ranges::any_of(schema().tables, is_renamed)) {
    return Cannot("rename a sharded table",
                  "create the new table, name its key, and copy the rows");
  }
  if (!tokens[0].Is("CREATE") || !tokens[1].Is("TABLE") || !tokens.HasSubquery(0, tokens.size())) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const auto model, transaction_.catalog()->TakeModel());
  if (!model->TouchesShardedTable(statement.sql)) return absl::OkStatus();
  RETURN_IF_ERROR(Describe(statement).status());
  return Cannot("create a table from sharded rows", "create it first, then use INSERT ... SELECT");
}

// A table that was rebuilt may have converted its keys, and lowered its counter.
absl::Status StatementRun::CheckAltered(const Schema& before, const Tokens& tokens) {
  for (const auto& [name, table] : schema().tables) {
    const Table* const old = before.Find(name);
    if (!table.is_sharded() || old == nullptr || !Names(tokens, table)) continue;
    if (table.has_id_beside_key() &&
        !(old->has_id_beside_key() && schema::IsSameName(old->columns[old->rowid_column].name,
                                                         table.columns[table.rowid_column].name))) {
      return Cannot(Text("give ", table.name, " another id"),
                    "create a new table, and copy the rows");
    }
    if (before.FindObject(name)->root_page != schema().FindObject(name)->root_page ||
        old->key != table.key) {
      RETURN_IF_ERROR(CheckStoredKeys(table));
    }
    if (!table.has_id_beside_key()) continue;
    ASSIGN_OR_RETURN(const int64_t highest, HighestId(table));
    RETURN_IF_ERROR(RaiseIds(table, highest));
  }
  return absl::OkStatus();
}

absl::Status StatementRun::CheckStoredKeys(const Table& table) {
  std::vector<Call> calls = OnAllShards({});
  for (Call& call : calls) {
    const ShardInfo& shard = schema().map.at(call.shard);
    const std::string owns =
        OwnsSql(table.columns[table.key].name, shard.is_swept ? shard.slots : Slots(1));
    call.statements.push_back(
        {Text("SELECT 1 FROM ", table.Path(), " WHERE ", owns, " IS NOT 1 LIMIT 1")});
  }
  ASSIGN_OR_RETURN(const Answers answers, transaction_.Run(std::move(calls)));
  if (std::ranges::all_of(answers, [](const auto& results) { return results[0].rows.empty(); })) {
    return absl::OkStatus();
  }
  return Cannot(Text("shard ", table.name, " by ", table.columns[table.key].name),
                "a row's key would be NULL, a fraction, or that of another shard");
}

StatementRun::Result StatementRun::ChangeCatalog(std::vector<sql::Statement> statements) {
  if (!schema().map.is_swept()) return SplitIsUnderWay();
  if (schema().map.version != 0) {
    statements.push_back({"UPDATE main.sextant_shard_version SET version = version + 1"});
  }
  transaction_.BeginWrite(/*has_steps=*/true);
  ASSIGN_OR_RETURN(Answers answers, transaction_.Run(OnAllShards(statements)));
  RETURN_IF_ERROR(transaction_.ReloadCatalog());
  answers[0][0].changes = 0;
  return std::move(answers[0][0]);
}

absl::Status StatementRun::SetKeys(const Pragma& pragma) {
  RETURN_IF_ERROR(CheckMayWrite());
  RETURN_IF_ERROR(CheckOwnNames(schema()));
  const ShardMap before = schema().map;
  const bool has_one_shard = before.shards.size() == 1;
  ShardMap map = before;
  map.version = std::max<int64_t>(map.version, 1);
  const bool adds = pragma.name == "shard_key";
  if (adds) {
    RETURN_IF_ERROR(AddKeys(schema(), *pragma.value, &map));
  } else if (!has_one_shard) {
    return Cannot("drop a shard key", "create a new table, and copy the rows");
  } else if (map.keys.erase(schema::Lower(pragma.value.value_or(""))) == 0) {
    return absl::InvalidArgumentError(
        "name a table that has a shard key, as in PRAGMA drop_shard_key('orders')");
  }
  std::vector<sql::Statement> statements;
  for (std::string& sql : StoreMapSql(map)) statements.push_back({std::move(sql)});
  RETURN_IF_ERROR(ChangeCatalog(std::move(statements)).status());
  if (adds) RETURN_IF_ERROR(transaction_.catalog()->CheckRules());
  for (const auto& [name, column] : map.keys) {
    if (before.keys.contains(name) && before.keys.at(name) == column) continue;
    const Table& table = *schema().Find(name);
    if (has_one_shard) {
      RETURN_IF_ERROR(CheckStoredKeys(table));
      continue;
    }
    ASSIGN_OR_RETURN(
        const Answers answers,
        transaction_.Run(OnAllShards({{Text("SELECT 1 FROM ", table.Path(), " LIMIT 1")}})));
    if (std::ranges::all_of(answers, [](const auto& results) { return results[0].rows.empty(); }))
      continue;
    return Cannot(Text("move the rows of ", table.name),
                  "name the key of an empty table, and copy the rows into it");
  }
  return absl::OkStatus();
}

// The router has no model of the table of users. Every shard has a copy.
StatementRun::Result StatementRun::ChangeUsers(const sql::Statement& statement) {
  const Tokens tokens(statement.sql);
  if (tokens.HasSubquery(1, tokens.size()) || tokens.Count({"JOIN"}) > 0) {
    return Cannot("use other tables together with that of users", "use a statement for each");
  }
  if (statement.kind.verb != sql::Verb::kSelect) return WriteCopies({statement}, nullptr);
  ASSIGN_OR_RETURN(Answers answers, transaction_.RunOnce({transaction_.AnyShard(), {statement}}));
  return std::move(answers[0][0]);
}

}  // namespace sextant::shard

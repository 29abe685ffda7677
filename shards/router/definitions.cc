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
#include "shards/router/failure.h"
#include "shards/router/rules.h"
#include "shards/router/statement_run.h"
#include "sql/request/outline.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/own_tables.h"
#include "sql/shard/slot.h"

namespace sextant::shard {
namespace {

// "orders.customer, customers.id"
absl::Status AddKeys(const Schema& schema, const std::string& list, KeyNames* keys) {
  for (const absl::string_view item : absl::StrSplit(list, ',')) {
    const std::string_view key = View(absl::StripAsciiWhitespace(item));
    const size_t dot = std::min(key.rfind('.'), key.size());
    const Table* const table = schema.Find(key.substr(0, dot));
    const int column = table != nullptr && dot < key.size() ? table->Find(key.substr(dot + 1)) : -1;
    if (column < 0 || IsOwnName(schema::Lower(table->name))) {
      return absl::InvalidArgumentError(
          Text("there is no column ", key, ": name one as in PRAGMA shard_key('orders.customer')"));
    }
    keys->current[schema::Lower(table->name)] = schema::Lower(table->columns[column].name);
  }
  return absl::OkStatus();
}

std::vector<sql::Statement> StoringFormerKeys(const KeyNames& keys) {
  std::vector<sql::Statement> statements = {
      {Text("CREATE TABLE IF NOT EXISTS main.", NameAndColumns(kFormerKeysDefinition))},
      {"DELETE FROM main.sextant_shard_former_keys"}};
  for (const auto& [table, column] : keys.former)
    statements.push_back(
        {"INSERT INTO main.sextant_shard_former_keys VALUES(?, ?)", {table, column}});
  return statements;
}

absl::Status CannotHaveTemporary() {
  return Cannot("have temporary objects", "use an ordinary table, or WITH");
}

}  // namespace

StatementRun::Result StatementRun::Define(const sql::Statement& statement) {
  RETURN_IF_ERROR(CheckMayWrite());
  const Tokens tokens(statement.sql);
  if (tokens[0].Is("CREATE") && tokens[1].IsAnyOf({"TEMP", "TEMPORARY"}))
    return DefineTemporary(statement, tokens);
  RETURN_IF_ERROR(CheckDefinition(statement, tokens));
  std::vector<sql::Statement> statements = {statement};
  NewOrders(Orders::kUnwatched).AttachTo(statements.data());
  const Schema before = schema();
  ASSIGN_OR_RETURN(sql::StatementResult result, ChangeCatalog(std::move(statements)));
  ASSIGN_OR_RETURN(const KeyNames keys, KeysAfter(tokens, before, schema()));
  if (keys != KeyNames::Of(before)) RETURN_IF_ERROR(StoreKeys(keys));
  RETURN_IF_ERROR(transaction_.catalog()->CheckRules());
  const Renames renames(tokens);
  RETURN_IF_ERROR(CheckAltered(before, renames));
  for (const auto& [from, to] : renames.tables) {
    if (transaction_.temporary_tables().contains(from)) return CannotHaveTemporary();
  }
  if (!tokens[0].Is("CREATE")) return result;
  for (const auto& [name, column] : keys.current) {
    if (!before.map.keys.contains(name)) RETURN_IF_ERROR(CheckNewKey(*schema().Find(name)));
  }
  if (result.warning.empty()) result.warning = WarningOfLostKey(before, schema());
  return result;
}

// Rails rebuilds a table by way of a temporary one. No other session sees an ordinary table that
// its transaction drops again.
StatementRun::Result StatementRun::DefineTemporary(const sql::Statement& statement,
                                                   const Tokens& tokens) {
  const size_t at = tokens[3].Is("IF") ? 6 : 3;
  const std::string name = tokens.NameAt(at);
  if (!tokens[2].Is("TABLE") || !transaction_.is_open() || statement.mysql.has_value() ||
      tokens[at + 1].Is(".") || schema().Find(name) != nullptr) {
    return CannotHaveTemporary();
  }
  sql::Statement ordinary = statement;
  sql::ReplaceSql(&ordinary,
                  "CREATE " + statement.sql.substr(tokens[2].text.data() - statement.sql.data()));
  ASSIGN_OR_RETURN(sql::StatementResult result, Define(ordinary));
  transaction_.temporary_tables().insert(name);
  return result;
}

absl::Status StatementRun::CheckDefinition(const sql::Statement& statement, const Tokens& tokens) {
  if (tokens[1].Is("DATABASE") && transaction_.is_open()) {
    return absl::InvalidArgumentError("settings cannot change in a transaction: end it first");
  }
  const size_t body = tokens.Find({"(", "AS", "BEGIN"});
  for (size_t at = 0; at < tokens.size(); ++at) {
    const std::string name = tokens.NameAt(at);
    if (at < body && name == "temp" && tokens[at + 1].Is(".")) return CannotHaveTemporary();
    if (IsOwnName(name)) {
      return absl::PermissionDeniedError(
          Text("the tables of shards belong to Sextant: do not use the name ", name));
    }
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
absl::Status StatementRun::CheckAltered(const Schema& before, const Renames& renames) {
  const Table* const old = before.Find(renames.altered);
  if (old == nullptr || !old->is_sharded()) return absl::OkStatus();
  const Table& table = *schema().Find(renames.OfTable(renames.altered));
  const std::string id =
      old->has_id_beside_key() ? schema::Lower(old->columns[old->rowid_column].name) : "";
  const int kept_id =
      id.empty() || renames.dropped.contains(id) ? -1 : table.Find(renames.OfColumn(id));
  if (table.has_id_beside_key() && table.rowid_column != kept_id)
    return Cannot(Text("give ", table.name, " another id"),
                  "create a new table, and copy the rows");
  if (before.FindObject(old->name)->rowid != schema().FindObject(table.name)->rowid ||
      old->key != table.key || old->key_collation != table.key_collation) {
    RETURN_IF_ERROR(CheckStoredKeys(table));
  }
  if (!table.has_id_beside_key()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const int64_t highest, HighestId(table));
  return RaiseIds(table, highest);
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
  const KeyNames before = KeyNames::Of(schema());
  KeyNames keys = before;
  const bool adds = pragma.name == "shard_key";
  const std::string dropped = schema::Lower(pragma.value.value_or(""));
  if (adds) {
    RETURN_IF_ERROR(AddKeys(schema(), *pragma.value, &keys));
  } else if (keys.current.contains(dropped) && schema().map.shards.size() > 1) {
    return Cannot("drop a shard key",
                  "create a new table, and fill it with INSERT ... SELECT ... WHERE true");
  } else if (keys.current.erase(dropped) + keys.former.erase(dropped) == 0) {
    return absl::InvalidArgumentError(
        "name a table that has a shard key, as in PRAGMA drop_shard_key('orders')");
  }
  RETURN_IF_ERROR(StoreKeys(keys));
  if (adds) RETURN_IF_ERROR(transaction_.catalog()->CheckRules());
  for (const auto& [name, column] : keys.current) {
    if (before.current.contains(name) && before.current.at(name) == column) continue;
    RETURN_IF_ERROR(CheckNewKey(*schema().Find(name)));
  }
  return absl::OkStatus();
}

absl::Status StatementRun::StoreKeys(KeyNames keys) {
  for (const auto& [table, column] : keys.current) keys.former.erase(table);
  std::vector<sql::Statement> statements;
  if (keys.former != schema().former_keys) statements = StoringFormerKeys(keys);
  ShardMap map = schema().map;
  map.version = std::max<int64_t>(map.version, 1);
  map.keys = std::move(keys.current);
  for (std::string& sql : StoreMapSql(map)) statements.push_back({std::move(sql)});
  return ChangeCatalog(std::move(statements)).status();
}

absl::Status StatementRun::CheckNewKey(const Table& table) {
  if (schema().map.shards.size() == 1) return CheckStoredKeys(table);
  ASSIGN_OR_RETURN(const bool has_rows, HasRows(table));
  if (!has_rows) return absl::OkStatus();
  return Cannot(Text("move the rows of ", table.name),
                "name the key of an empty table, and copy the rows into it");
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

// The part of StatementRun that copies the rows of a sharded table into another, as migrations do.
#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "shards/router/key_changes.h"
#include "shards/router/statement_run.h"
#include "sql/schema/sql_reader.h"

namespace sextant::shard {

absl::StatusOr<bool> StatementRun::HasRows(const Table& table, const std::string& condition) {
  transaction_.BeginWrite(/*has_steps=*/true);
  const std::string query = Text("SELECT 1 FROM ", table.Path(), " WHERE ", condition, " LIMIT 1");
  ASSIGN_OR_RETURN(const Answers answers, transaction_.Run(OnAllShards({{query}})));
  return std::ranges::any_of(answers, [](const auto& results) { return !results[0].rows.empty(); });
}

StatementRun::Result StatementRun::InsertIntoCopied(const sql::Statement& statement,
                                                    const Plan& plan, const sql::Row& values) {
  const absl::StatusOr<std::string> key = KeyToKeep(schema(), plan);
  if (key.ok() && key->empty()) return Insert(statement, plan, values);
  ASSIGN_OR_RETURN(const bool has_rows, HasRows(*plan.table));
  if (has_rows) return Insert(statement, plan, values);
  RETURN_IF_ERROR(key.status());
  const std::string table = plan.table->name;  // the plan does not outlive its catalog
  KeyNames keys = KeyNames::Of(schema());
  keys.current[schema::Lower(table)] = schema::Lower(*key);
  RETURN_IF_ERROR(StoreKeys(std::move(keys)));
  if (const absl::Status fault = transaction_.catalog()->CheckRules(); !fault.ok()) {
    return absl::Status(fault.code(), Text(View(fault.message()), ". To have ", table,
                                           " copied to every shard, add WHERE true to the SELECT"));
  }
  ASSIGN_OR_RETURN(sql::StatementResult result, RunPlanned(statement));
  result.warning =
      Text(table, " is now sharded by ", *key, ", as the table that it was filled from");
  return result;
}

absl::StatusOr<bool> StatementRun::CanCopyOnShards(const sql::Statement& statement,
                                                   const Plan& plan) {
  const std::optional<TableCopy>& copy = plan.insert.copy;
  if (!copy.has_value() || !copy->stays_on_shard || !schema().map.is_swept()) return false;
  const Table& table = *plan.table;
  if (table.has_id_beside_key()) {  // another shard might have one of the ids
    ASSIGN_OR_RETURN(const bool has_rows, HasRows(table));
    if (has_rows) return false;
  }
  if (!DrawsIdForZero(statement, table)) return true;
  const int id = table.has_id_beside_key() ? copy->from->rowid_column : copy->from->key;
  ASSIGN_OR_RETURN(const bool has_zero, HasRows(*copy->from, copy->from->Quoted(id) + " = 0"));
  return !has_zero;
}

StatementRun::Result StatementRun::CopyOnShards(const sql::Statement& statement, const Plan& plan) {
  const Table& table = *plan.table;
  transaction_.BeginWrite(/*has_steps=*/true);
  Orders orders = OrdersFor(table);
  orders.last_insert_rowid = kNoRowid;
  ASSIGN_OR_RETURN(Answers answers, WriteRows(OnAllShards({statement}), std::move(orders), plan));
  int64_t last = kNoRowid;
  for (const auto& results : answers) last = std::max(last, results[0].last_insert_rowid);
  sql::StatementResult sum = Sum(&answers);
  sum.last_insert_rowid = last != kNoRowid ? last : session_.values.last_insert_rowid;
  if (table.has_id_beside_key()) {
    ASSIGN_OR_RETURN(const int64_t highest, HighestId(table));
    RETURN_IF_ERROR(RaiseIds(table, highest));
  }
  return sum;
}

}  // namespace sextant::shard

// The part of StatementRun that runs an UPDATE or DELETE of a sharded table.
#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "shards/router/failure.h"
#include "shards/router/statement_run.h"
#include "sql/shard/slot.h"

namespace sextant::shard {
namespace {

// `keys`: the primary keys of its rows, one after the other.
sql::Statement ChangeOfRows(const Plan& plan, const sql::Row& values, sql::Row keys) {
  const Table& table = *plan.table;
  std::vector<std::string> columns;
  for (const UniqueKey::Part& part : table.primary_key.parts) columns.push_back(table.Quoted(part));
  const std::vector<std::string> rows(keys.size() / columns.size(),
                                      Text("(", Placeholders(columns.size()), ")"));
  sql::Statement change = plan.before_where.With(values);
  // SQLite uses no index for a bare VALUES.
  change.sql += rows.empty()
                    ? " WHERE 0 "
                    : Text(" WHERE (", absl::StrJoin(columns, ", "), ") IN (SELECT * FROM (VALUES ",
                           absl::StrJoin(rows, ", "), ")) ");
  std::ranges::move(keys, std::back_inserter(change.parameters));
  plan.selection->ending.AppendTo(&change, values);
  return change;
}

// The tables of a FROM may have a column with the name of the key.
std::string OwnRowsToChange(const Schema& schema, const Plan& plan, ShardNumber shard) {
  std::string own_rows = schema.OwnRows(*plan.table, shard);
  if (own_rows.empty() || plan.joined_key.empty()) return own_rows;
  return Text("(SELECT ", own_rows, " FROM (SELECT ", plan.joined_key, " AS ",
              plan.table->Quoted(plan.table->key), "))");
}

}  // namespace

StatementRun::Result StatementRun::Change(const sql::Statement& statement, const Plan& plan,
                                          const sql::Row& values) {
  const std::optional<std::set<Slot>> slots = plan.SlotsFor(values);
  const bool is_spread = !slots.has_value() || slots->size() > 1;
  if (is_spread && plan.selection.has_value()) return ChangeSelected(statement, plan, values);
  if (is_spread) RETURN_IF_ERROR(plan.if_spread);
  std::vector<ShardNumber> shards = ShardsOf(slots);
  if (shards.empty()) shards = {transaction_.AnyShard()};
  const bool keeps_keys = plan.sets_id || (is_spread && plan.sets_key);
  std::vector<Call> calls;
  for (const ShardNumber shard : shards) {
    const std::string own_rows = is_spread ? OwnRowsToChange(schema(), plan, shard) : "";
    sql::Statement& sent = calls.emplace_back(Call{shard}).statements.emplace_back(statement);
    if (own_rows.empty() && !keeps_keys) continue;
    Piece text = plan.before_where;
    text += Text(" WHERE ", own_rows, own_rows.empty() ? "(" : " AND (");
    ((text += plan.where) += ") ") += plan.after_where;
    sent = text.With(values);
    sent.mysql = statement.mysql;
  }
  ASSIGN_OR_RETURN(Answers answers, WriteRows(std::move(calls), OrdersFor(*plan.table), plan));
  return Sum(&answers);
}

// Each shard gets one statement, because constraints are checked at its end.
StatementRun::Result StatementRun::ChangeSelected(const sql::Statement& statement, const Plan& plan,
                                                  const sql::Row& values) {
  ASSIGN_OR_RETURN(std::vector<sql::Row> rows,
                   ReadForWrite(plan.selection->query.With(values), statement));
  const size_t most = kMaxValuesInStatement / plan.table->primary_key.parts.size();
  if (rows.size() > most) {
    return Cannot(Text("change more than ", most, " rows that depend on rows of other keys"),
                  "add a LIMIT, and repeat the statement");
  }
  std::map<ShardNumber, sql::Row> keys;
  for (sql::Row& row : rows) {
    sql::Row& share =
        keys[schema().map.OwnerOf(SlotOf(row.back(), plan.table->key_collation).value_or(0))];
    std::move(row.begin(), row.end() - 1, std::back_inserter(share));
  }
  if (keys.empty()) keys[transaction_.AnyShard()];  // for the columns of RETURNING
  std::vector<Call> calls;
  for (auto& [shard, share] : keys) {
    calls.push_back({shard, {ChangeOfRows(plan, values, std::move(share))}});
    calls.back().statements[0].mysql = statement.mysql;
  }
  ASSIGN_OR_RETURN(Answers answers, WriteRows(std::move(calls), OrdersFor(*plan.table), plan));
  return Sum(&answers);
}

}  // namespace sextant::shard

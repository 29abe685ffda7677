// The part of StatementRun that computes the rows of an INSERT, numbers them, and hands them to
// their shards.
//
// A shard draws the next id above its own highest whose slot is in a share that no other shard has.
// Several rows get consecutive ids above the highest of all shards, as clients expect.
#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "shards/router/failure.h"
#include "shards/router/statement_run.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/id_counter.h"
#include "sql/shard/slot.h"
#include "sql/shard/split_plan.h"

namespace sextant::shard {
namespace {

// A shard with fewer slots would leave large gaps between the keys that it draws.
constexpr size_t kFewSlots = 256;
// A query with more rows is inserted in parts.
constexpr size_t kBytesToInsertAtOnce = 4 << 20;

std::string HighestIdSql(const Table& table) {
  std::string sql = Text("max(0, coalesce((SELECT max(", table.Quoted(table.rowid_column),
                         ") FROM ", table.Path(), "), 0)");
  if (table.is_autoincrement()) {
    sql += Text(", coalesce((SELECT max(seq) FROM main.sqlite_sequence WHERE name = ",
                schema::Quoted(table.name, '\''), "), 0)");
  }
  return sql + ")";
}

// `rows`: what stands between the table's name and the tail.
sql::Statement InsertOf(const sql::Statement& original, const InsertParts& parts,
                        const sql::Row& values, const std::string& rows, sql::Row row_values) {
  sql::Statement insert = parts.head.With(values);
  insert.sql += rows;
  std::ranges::move(row_values, std::back_inserter(insert.parameters));
  parts.tail.AppendTo(&insert, values);
  insert.mysql = original.mysql;
  return insert;
}

std::vector<sql::Statement> InsertsOf(const sql::Statement& original, const InsertParts& parts,
                                      const sql::Row& values, std::vector<sql::Row> rows) {
  std::vector<sql::Statement> inserts;
  const size_t most = std::max<size_t>(1, kMaxValuesInStatement / parts.columns.size());
  for (size_t first = 0; first < rows.size(); first += most) {
    const size_t count = std::min(most, rows.size() - first);
    sql::Row all;
    for (size_t i = first; i < first + count; ++i)
      std::ranges::move(rows[i], std::back_inserter(all));
    inserts.push_back(
        InsertOf(original, parts, values, RowsSql(parts.columns, count), std::move(all)));
  }
  if (rows.empty()) {  // for the columns of RETURNING
    const std::string none = Text(" (", absl::StrJoin(parts.columns, ", "), ") SELECT ",
                                  Placeholders(parts.columns.size()), " WHERE 0 ");
    inserts.push_back(InsertOf(original, parts, values, none, sql::Row(parts.columns.size())));
  }
  return inserts;
}

// Where the rows went, in the order in which they were given.
struct Dealing {
  std::vector<size_t> calls;        // for each row, the index of its call
  std::map<int64_t, size_t> by_id;  // the last row with each id
  std::set<int64_t> drawn;
};

// SQLite promises no order for RETURNING, but programs rely on that of the rows.
void RestoreOrder(const Dealing& dealing, size_t call_count, std::vector<sql::Row>* rows) {
  if (rows->size() != dealing.calls.size()) return;
  std::vector<size_t> next(call_count + 1);
  for (const size_t call : dealing.calls) ++next[call + 1];
  for (size_t call = 1; call < next.size(); ++call) next[call] += next[call - 1];
  std::vector<sql::Row> ordered;
  for (const size_t call : dealing.calls) ordered.push_back(std::move((*rows)[next[call]++]));
  *rows = std::move(ordered);
}

// Each shard has told only of its own rows.
void FindFirstAndLast(const Dealing& dealing, const Answers& answers, sql::StatementResult* sum) {
  const auto keep_later = [&](int64_t id, int64_t none, int64_t* last) {
    const auto position = [&](int64_t of) {
      return dealing.by_id.contains(of) ? dealing.by_id.at(of) : 0;
    };
    if (id != none && (*last == none || position(id) >= position(*last))) *last = id;
  };
  int64_t last_id = 0;
  int64_t generated_id = 0;
  sum->last_insert_rowid = kNoRowid;
  for (const auto& results : answers) {
    for (const sql::StatementResult& one : results) {
      keep_later(one.last_insert_rowid, kNoRowid, &sum->last_insert_rowid);
      const sql::WriteReport report = one.report.value_or(sql::WriteReport());
      keep_later(report.last_id, 0, &last_id);
      const bool is_earlier = generated_id == 0 || report.generated_id < generated_id;
      if (is_earlier && dealing.drawn.contains(report.generated_id))
        generated_id = report.generated_id;
    }
  }
  if (!sum->report.has_value()) return;
  const bool are_all_new = sum->changes == std::ssize(dealing.calls) && sum->report->updated == 0;
  sum->report->generated_id =
      are_all_new && !dealing.drawn.empty() ? *dealing.drawn.begin() : generated_id;
  sum->report->last_id = last_id;
}

}  // namespace

StatementRun::Result StatementRun::Insert(const sql::Statement& statement, const Plan& plan,
                                          const sql::Row& values) {
  ASSIGN_OR_RETURN(const bool is_local, CanCopyOnShards(statement, plan));
  if (is_local) return CopyOnShards(statement, plan);
  std::vector<sql::Row> rows;
  size_t bytes = 0;
  Answers inserted(1);
  const auto insert = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(sql::StatementResult part,
                     InsertRows(statement, plan, values, std::exchange(rows, {})));
    if (part.changes == 0 && !inserted[0].empty())
      part.last_insert_rowid = inserted[0].back().last_insert_rowid;
    inserted[0].push_back(std::move(part));
    bytes = 0;
    return absl::OkStatus();
  };
  const RowSink take = [&](sql::StatementResult part) -> absl::Status {
    if (bytes > kBytesToInsertAtOnce) {
      transaction_.BeginWrite(/*has_steps=*/true);
      RETURN_IF_ERROR(insert());
    }
    for (sql::Row& row : part.rows) bytes += BytesOf(rows.emplace_back(std::move(row)));
    return absl::OkStatus();
  };
  ASSIGN_OR_RETURN(std::vector<sql::Row> rest,
                   RowsToInsert(statement, plan, values, plan.insert.may_stream ? take : nullptr));
  std::ranges::move(rest, std::back_inserter(rows));
  RETURN_IF_ERROR(insert());
  return Sum(&inserted);
}

StatementRun::Result StatementRun::InsertRows(const sql::Statement& statement, const Plan& plan,
                                              const sql::Row& values, std::vector<sql::Row> rows) {
  const InsertParts& parts = plan.insert;
  const bool draws_for_zero = parts.id >= 0 && DrawsIdForZero(statement, *plan.table);
  for (sql::Row& row : rows) {
    row.resize(parts.columns.size());  // an id that is to be drawn is NULL
    if (draws_for_zero && AsNumber(row[parts.id]) == sql::Value(int64_t{0})) row[parts.id] = {};
  }
  if (rows.size() > 1 && plan.asks_session) {
    return Cannot("call last_insert_rowid() in an INSERT of several rows",
                  "pass it as a parameter");
  }
  if (!plan.table->is_sharded())
    return WriteCopies(InsertsOf(statement, parts, values, std::move(rows)), plan.table);
  if (rows.size() == 1 && parts.id >= 0 && rows[0][parts.id] == sql::Value()) {
    return InsertWithNewId(statement, plan, values, std::move(rows[0]));
  }
  Dealing dealing;
  ASSIGN_OR_RETURN(dealing.drawn, NumberRows(plan, &rows));
  std::map<ShardNumber, std::vector<sql::Row>> shares;
  std::vector<ShardNumber> owners;
  for (sql::Row& row : rows) {
    ASSIGN_OR_RETURN(const ShardNumber owner, OwnerOfRow(plan, row));
    const sql::Value id = parts.id >= 0 ? AsNumber(row[parts.id]) : sql::Value();
    if (const auto* integer = std::get_if<int64_t>(&id)) dealing.by_id[*integer] = owners.size();
    owners.push_back(owner);
    shares[owner].push_back(std::move(row));
  }
  if (shares.empty()) shares[transaction_.AnyShard()];
  for (const ShardNumber owner : owners)
    dealing.calls.push_back(std::distance(shares.begin(), shares.find(owner)));
  std::vector<Call> calls;
  for (auto& [shard, share] : shares)
    calls.push_back({shard, InsertsOf(statement, parts, values, std::move(share))});
  Orders orders = OrdersFor(*plan.table);
  if (!plan.asks_session) orders.last_insert_rowid = kNoRowid;
  ASSIGN_OR_RETURN(Answers answers, WriteRows(std::move(calls), std::move(orders), plan));
  sql::StatementResult sum = Sum(&answers);
  RestoreOrder(dealing, answers.size(), &sum.rows);
  FindFirstAndLast(dealing, answers, &sum);
  if (sum.last_insert_rowid == kNoRowid) sum.last_insert_rowid = session_.values.last_insert_rowid;
  return sum;
}

absl::StatusOr<std::vector<sql::Row>> StatementRun::RowsToInsert(const sql::Statement& statement,
                                                                 const Plan& plan,
                                                                 const sql::Row& values,
                                                                 const RowSink& sink) {
  const InsertParts& parts = plan.insert;
  sql::Statement query = parts.source.With(values);
  sql::StatementResult source;
  if (query.sql.empty()) {
    source.rows.emplace_back();
  } else if (parts.is_source_constant) {
    ASSIGN_OR_RETURN(const auto gatherer, transaction_.catalog()->TakeGatherer());
    ASSIGN_OR_RETURN(source, Gather(*gatherer, query, nullptr));
  } else {
    ASSIGN_OR_RETURN(source.rows, ReadForWrite(std::move(query), statement, sink));
  }
  return std::move(source.rows);
}

bool StatementRun::DrawsIdForZero(const sql::Statement& statement, const Table& table) {
  return table.is_autoincrement() && statement.mysql.has_value() && !statement.mysql->keeps_zero_id;
}

absl::StatusOr<ShardNumber> StatementRun::OwnerOfRow(const Plan& plan, const sql::Row& row) {
  const Column& column = plan.table->columns[plan.table->key];
  const sql::Value& key = row[plan.insert.key];
  // The shard answers as its constraint says.
  if (key == sql::Value() && column.is_not_null) return transaction_.AnyShard();
  const auto* const text = std::get_if<std::string>(&key);
  if (text != nullptr && column.affinity != sql::Affinity::kText &&
      IsBinaryData(*text, schema().settings.mysql_semantics)) {
    return Cannot(
        Text("store binary data as a text in the shard key ", plan.table->name, ".", column.name),
        "give a blob");
  }
  const std::optional<Slot> slot =
      SlotOf(column.is_numeric() ? AsNumber(key) : key, plan.table->key_collation);
  if (slot.has_value()) return schema().map.OwnerOf(*slot);
  return Cannot(
      Text("store NULL or a fraction in the shard key ", plan.table->name, ".", column.name),
      "give an integer, a text or a blob");
}

ShardNumber StatementRun::ShardForNewKey() {
  const std::vector<ShardInfo>& shards = schema().map.shards;
  size_t shard = transaction_.AnyShard().value();
  while (CountSlots(shards[shard].slots) < kFewSlots) shard = (shard + 1) % shards.size();
  return ShardNumber(shard);
}

StatementRun::Result StatementRun::InsertWithNewId(const sql::Statement& statement,
                                                   const Plan& plan, const sql::Row& values,
                                                   sql::Row row) {
  const InsertParts& parts = plan.insert;
  const bool is_key = parts.id == parts.key;
  ASSIGN_OR_RETURN(const ShardNumber shard, is_key ? ShardForNewKey() : OwnerOfRow(plan, row));
  const ShardMap& map = schema().map;
  std::vector<std::string> expressions(row.size(), "?");
  expressions[parts.id] = Text("sextant_shard_next_id(", HighestIdSql(*plan.table), ", ?)");
  row[parts.id] =
      SlotsText(is_key ? map.at(shard).slots : Slots{EvenShare(shard.value(), map.shards.size())});
  const std::string rows = Text(" (", absl::StrJoin(parts.columns, ", "), ") VALUES (",
                                absl::StrJoin(expressions, ", "), ") ");
  // Without the shard's write lock, two transactions would draw the same id, and one would fail.
  if (transaction_.is_open()) transaction_.BeginWrite(/*has_steps=*/false);
  shards_.EndConcurrent();
  // The transaction may yield that lock, and no row lock keeps other shards from the id. So this
  // statement is serializable, as are all by which the router keeps a rule: a replay checks it.
  sql::Statement insert = InsertOf(statement, parts, values, rows, std::move(row));
  if (insert.mysql.has_value()) insert.mysql->isolation = sql::Isolation::kSerializable;
  ASSIGN_OR_RETURN(Answers answers,
                   WriteRows({{shard, {std::move(insert)}}}, OrdersFor(*plan.table), plan));
  return Sum(&answers);
}

absl::StatusOr<std::set<int64_t>> StatementRun::NumberRows(const Plan& plan,
                                                           std::vector<sql::Row>* rows) {
  const Table& table = *plan.table;
  const int id = plan.insert.id;
  const auto needs_all = [&](const sql::Row& row) {
    return table.has_id_beside_key() || row[id] == sql::Value();
  };
  std::set<int64_t> drawn;
  if (id < 0 || std::ranges::none_of(*rows, needs_all)) return drawn;
  transaction_.BeginWrite(/*has_steps=*/true);
  ASSIGN_OR_RETURN(const int64_t stored, HighestId(table));
  int64_t highest = stored;
  for (sql::Row& row : *rows) {
    if (row[id] == sql::Value()) {
      if (highest == INT64_MAX)
        return SqliteFailure(SQLITE_FULL, "the ids of the table are used up");
      row[id] = highest + 1;
      drawn.insert(highest + 1);
    }
    const sql::Value number = AsNumber(row[id]);
    const auto* const integer = std::get_if<int64_t>(&number);
    if (integer == nullptr) return SqliteFailure(SQLITE_MISMATCH, "datatype mismatch");
    highest = std::max(highest, *integer);
  }
  if (table.has_id_beside_key()) RETURN_IF_ERROR(CheckGivenIds(plan, *rows, stored));
  if (table.is_autoincrement()) RETURN_IF_ERROR(RaiseIds(table, highest));
  return drawn;
}

// Rows of one key meet on their shard, where SQLite deals with their conflict.
absl::Status StatementRun::CheckGivenIds(const Plan& plan, const std::vector<sql::Row>& rows,
                                         int64_t highest) {
  const Table& table = *plan.table;
  std::map<int64_t, std::optional<Slot>> slots;
  const auto note = [&](const sql::Value& value, const sql::Value& key) {
    const int64_t id = std::get<int64_t>(AsNumber(value));
    const std::optional<Slot> slot = SlotOf(key, table.key_collation);
    if (slots.emplace(id, slot).first->second == slot) return absl::OkStatus();
    return Cannot(Text("give the id ", id, " of ", table.name, " to rows of two shard keys"),
                  "leave the id out");
  };
  for (const sql::Row& row : rows) RETURN_IF_ERROR(note(row[plan.insert.id], row[plan.insert.key]));
  std::string ids;
  for (const auto& [id, slot] : slots) {
    if (id <= highest) ids += Text(ids.empty() ? "" : ",", id);
  }
  if (ids.empty()) return absl::OkStatus();
  const std::string id = table.Quoted(table.rowid_column);
  const std::string query =
      Text("SELECT ", id, ", ", table.Quoted(table.key), " FROM ", table.Path(), " WHERE ", id,
           " IN (SELECT value FROM json_each(?))");
  ASSIGN_OR_RETURN(const Answers answers,
                   transaction_.Run(OnAllShards({{query, {Text("[", ids, "]")}}})));
  for (const auto& results : answers) {
    for (const sql::Row& row : results[0].rows) RETURN_IF_ERROR(note(row[0], row[1]));
  }
  return absl::OkStatus();
}

absl::StatusOr<int64_t> StatementRun::HighestId(const Table& table) {
  ASSIGN_OR_RETURN(
      const Answers answers,
      transaction_.Run(OnAllShards({{"SELECT CAST(" + HighestIdSql(table) + " AS INT)"}})));
  int64_t highest = 0;
  for (const auto& results : answers)
    highest = std::max(highest, std::get<int64_t>(results[0].rows[0][0]));
  return highest;
}

absl::Status StatementRun::RaiseIds(const Table& table, int64_t highest) {
  return transaction_.Run(OnAllShards(SettingIdCounter(table.name, highest))).status();
}

}  // namespace sextant::shard

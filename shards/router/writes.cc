// The part of StatementRun that sends writes with their orders, and writes copied tables.
#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/status.h"
#include "common/run/clock.h"
#include "shards/router/failure.h"
#include "shards/router/statement_run.h"

namespace sextant::shard {
namespace {

constexpr int64_t kUnixEpochInJulianMillis = 210'866'760'000'000;

// Each statement is followed by its verdict. This takes the verdicts out, and returns them.
sql::Row TakeVerdicts(std::vector<sql::StatementResult>* results) {
  sql::Row verdicts;
  std::vector<sql::StatementResult> others;
  for (size_t i = 0; i + 1 < results->size(); i += 2) {
    others.push_back(std::move((*results)[i]));
    verdicts.push_back((*results)[i + 1].rows[0][0]);
  }
  *results = std::move(others);
  return verdicts;
}

// Without a WHERE, SQLite may empty a table and report no rows to the guard. Whether it does
// depends on when that shard has compiled the statement.
void ShowDeletedRows(sql::Statement* statement) {
  if (statement->kind.verb != sql::Verb::kDelete) return;
  const Tokens tokens(statement->sql);
  if (tokens.Find({"WHERE", "RETURNING", "ORDER", "LIMIT"}) < tokens.size()) return;
  const std::string_view last = tokens[tokens.size() - 1].text;
  // The outline stays true.
  statement->sql.insert(last.data() + last.size() - statement->sql.data(), " WHERE 1");
}

}  // namespace

absl::Status StatementRun::CheckMayWrite() const {
  RETURN_IF_ERROR(auth::CheckMay(request_.role, auth::Permission::kWriteRows));
  if (!transaction_.is_read_only()) return absl::OkStatus();
  return absl::InvalidArgumentError("this transaction was begun READ ONLY: end it, then write");
}

Orders StatementRun::NewOrders(Orders::Mode mode) const {
  Orders orders{.mode = mode,
                .time = absl::ToUnixMillis(run::WallTime()) + kUnixEpochInJulianMillis,
                .last_insert_rowid = session_.values.last_insert_rowid};
  sql::RandomBytes(orders.seed.data(), static_cast<int>(orders.seed.size()));
  return orders;
}

Orders StatementRun::OrdersFor(const Table& sharded) const {
  Orders orders = NewOrders(Orders::kOwnRows);
  orders.tables = sharded.reach;
  return orders;
}

absl::StatusOr<Answers> StatementRun::WriteRows(std::vector<Call> calls, Orders orders,
                                                const Plan& plan) {
  absl::StatusOr<Answers> answers = Write(std::move(calls), std::move(orders), plan.sets_key);
  const int code = answers.ok() ? SQLITE_OK : ToError(answers.status()).sqlite_code;
  if (code == kKeyChangeCode) return CannotChangeKey(*plan.table);
  if (code == kIdChangeCode) return CannotChangeId(*plan.table);
  return answers;
}

absl::StatusOr<Answers> StatementRun::Write(std::vector<Call> calls, Orders orders,
                                            bool may_be_refused) {
  // A full-text index keeps new terms in memory until the next savepoint. Without one here, that
  // could be this statement's own, and the guard would charge it with the index's rows.
  const bool has_steps = may_be_refused || calls.size() > 1 || calls[0].statements.size() > 1 ||
                         transaction_.may_have_deferred_writes();
  if (calls.size() == 1 && calls[0].statements.size() == 1 && transaction_.runs_alone()) {
    orders.slots = schema().map.at(calls[0].shard).slots;
    orders.AttachTo(calls[0].statements.data());
    return transaction_.RunOnce(std::move(calls[0]));
  }
  const Orders first = orders;
  for (Call& call : calls) {
    if (orders.mode == Orders::kCopiedRows) orders = first;
    orders.slots = schema().map.at(call.shard).slots;
    std::vector<sql::Statement> guarded;
    for (sql::Statement& statement : call.statements) {
      orders.AttachTo(&guarded.emplace_back(std::move(statement)));
      guarded.push_back({kSelectVerdict});
      orders.NextSeed();  // only the copies of one statement draw the same numbers
    }
    call.statements = std::move(guarded);
  }
  if (transaction_.is_open() || calls.size() > 1) transaction_.BeginWrite(has_steps);
  ASSIGN_OR_RETURN(Answers answers, calls.size() == 1 ? transaction_.RunOnce(std::move(calls[0]))
                                                      : transaction_.Run(std::move(calls)));
  const sql::Row checksums = TakeVerdicts(answers.data());
  for (size_t i = 1; i < answers.size(); ++i) {
    if (TakeVerdicts(&answers[i]) == checksums || orders.mode != Orders::kCopiedRows) continue;
    return Cannot(
        "keep its copies equal with this statement",
        "its result depends on the order of rows or on chance; add ORDER BY, or give the values");
  }
  return answers;
}

sql::StatementResult StatementRun::Sum(Answers* answers) {
  sql::StatementResult sum;
  for (std::vector<sql::StatementResult>& results : *answers) {
    for (sql::StatementResult& one : results) {
      sum.columns = std::move(one.columns);
      std::ranges::move(one.rows, std::back_inserter(sum.rows));
      sum.changes += one.changes;
      sum.last_insert_rowid = one.last_insert_rowid;
      if (sum.warning.empty()) sum.warning = one.warning;
      if (!one.report.has_value()) continue;
      sql::WriteReport& report = sum.report.has_value() ? *sum.report : sum.report.emplace();
      report.updated += one.report->updated;
      report.unchanged += one.report->unchanged;
      report.replaced += one.report->replaced;
      if (report.generated_id == 0) report.generated_id = one.report->generated_id;
      if (one.report->last_id != 0) report.last_id = one.report->last_id;
      if (one.report->named_id.has_value()) report.named_id = one.report->named_id;
    }
  }
  return sum;
}

StatementRun::Result StatementRun::WriteCopies(std::vector<sql::Statement> statements,
                                               const Table* table) {
  for (sql::Statement& statement : statements) ShowDeletedRows(&statement);
  Orders orders = NewOrders(Orders::kCopiedRows);
  if (table != nullptr) {
    orders.tables = table->reach;
  } else {
    for (const auto& [name, other] : schema().tables) {
      if (other.is_sharded()) orders.tables.push_back(other.ForOrders());
    }
  }
  if (std::ranges::any_of(schema().objects, &SchemaObject::is_virtual_table))
    transaction_.NoteDeferredWrites();
  const bool may_meet_foreign_rows = !orders.tables.empty() && !schema().map.is_swept();
  absl::StatusOr<Answers> answers = Write(OnAllShards(statements), std::move(orders));
  if (!answers.ok()) {
    const int code = ToError(answers.status()).sqlite_code;
    const bool is_suspect = code == kGuardCode || code == SQLITE_CONSTRAINT_FOREIGNKEY;
    return may_meet_foreign_rows && is_suspect ? SplitIsUnderWay() : answers.status();
  }
  answers->resize(1);
  return Sum(&*answers);
}

}  // namespace sextant::shard

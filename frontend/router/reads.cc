// The part of StatementRun that runs a SELECT.
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "frontend/router/statement_run.h"
#include "sql/request/outline.h"

namespace sextant::shard {
namespace {

// Of one shard. With more, reading the rows page by page takes less memory.
constexpr size_t kMaxGroups = 50'000;

}  // namespace

StatementRun::Result StatementRun::Read(const sql::Statement& statement, const Plan& plan,
                                        const sql::Row& values, bool names_columns) {
  const std::vector<ShardNumber> shards = ShardsOf(plan.SlotsFor(values));
  // A transaction is spared a shard that it does not need.
  const bool is_local =
      plan.asks_session || (!plan.reads_tables && (transaction_.is_open() || !names_columns));
  if (shards.size() <= 1 && !is_local) {
    ASSIGN_OR_RETURN(
        Answers answers,
        transaction_.RunOnce({shards.empty() ? transaction_.AnyShard() : shards[0], {statement}}));
    return std::move(answers[0][0]);
  }
  RETURN_IF_ERROR(plan.if_spread);
  std::optional<sql::StatementResult> result;
  if (plan.aggregate.has_value()) {
    ASSIGN_OR_RETURN(result, ReadAggregate(*plan.aggregate, values, shards));
  }
  if (!result.has_value()) {
    ASSIGN_OR_RETURN(const auto gatherer, transaction_.catalog()->TakeGatherer());
    ASSIGN_OR_RETURN(result, Gather(*gatherer, {statement.sql, values}, &plan));
  }
  if (!plan.reads_tables || !names_columns) return *std::move(result);
  RETURN_IF_ERROR(transaction_.Confirm());
  // Only a shard knows their declared types and their tables.
  ASSIGN_OR_RETURN(sql::StatementResult described, Describe(statement));
  if (described.columns.size() == result->columns.size())
    result->columns = std::move(described.columns);
  return *std::move(result);
}

absl::StatusOr<std::vector<sql::Row>> StatementRun::ReadForWrite(sql::Statement query,
                                                                 const sql::Statement& write) {
  sql::Outline(&query);
  ASSIGN_OR_RETURN(const std::shared_ptr<const Plan> plan,
                   transaction_.catalog()->PlanFor(query.sql, query.kind));
  if (plan->reads_tables) transaction_.BeginWrite(/*has_steps=*/false);
  query.mysql = write.mysql;
  if (query.mysql.has_value()) query.mysql->isolation = sql::Isolation::kSerializable;
  if (locking_.has_value()) query.kind.locking = {*locking_};
  ASSIGN_OR_RETURN(sql::StatementResult result,
                   Read(query, *plan, query.parameters, /*names_columns=*/false));
  if (result.report.has_value()) session_.values.mysql_last_insert_id = result.report->named_id;
  return std::move(result.rows);
}

absl::StatusOr<std::optional<sql::StatementResult>> StatementRun::ReadAggregate(
    const Aggregate& aggregate, const sql::Row& values, const std::vector<ShardNumber>& shards) {
  const Orders orders = NewOrders(Orders::kUnwatched);  // for one "now"
  std::vector<Call> calls;
  for (const ShardNumber shard : shards) {
    sql::Statement query = aggregate.select.With(values);
    aggregate.where.AppendTo(&query, values);
    const std::string own_rows = schema().OwnRows(*aggregate.table, shard);
    query.sql += Text(own_rows.empty() ? "" : " AND ", own_rows, aggregate.group_by, " LIMIT ",
                      kMaxGroups + 1);
    orders.AttachTo(&query);
    calls.push_back({shard, {std::move(query)}});
  }
  ASSIGN_OR_RETURN(const Answers answers, RunParts(std::move(calls)));
  ASSIGN_OR_RETURN(const auto gatherer, transaction_.catalog()->TakeGatherer());
  LocalDb& db = gatherer->db();
  RETURN_IF_ERROR(db.Run(kDropPartials));
  RETURN_IF_ERROR(db.Run(aggregate.create));
  for (const auto& results : answers) {
    if (results[0].rows.size() > kMaxGroups) return std::nullopt;
    RETURN_IF_ERROR(db.Insert(aggregate.insert, results[0].rows));
  }
  return Gather(*gatherer, aggregate.rest.With(values), nullptr);
}

StatementRun::Result StatementRun::Gather(Gatherer& gatherer, const sql::Statement& query,
                                          const Plan* plan) {
  const auto fetch = [this](std::vector<Call> calls) -> absl::StatusOr<Answers> {
    RETURN_IF_ERROR(WhyStopped());
    return RunParts(std::move(calls));
  };
  return gatherer.Run(query, {.fetch = fetch,
                              .any_shard = [this] { return transaction_.AnyShard(); },
                              .why_stopped = [this] { return WhyStopped(); },
                              .session = &session_.values,
                              .memory = &memory_,
                              .has_limit = plan != nullptr && plan->has_limit,
                              .has_collate = plan != nullptr && plan->has_collate});
}

absl::StatusOr<Answers> StatementRun::RunParts(std::vector<Call> calls) {
  for (Call& call : calls) {
    sql::Statement& part = call.statements.back();
    if (locking_.has_value()) part.kind.locking = {*locking_};
    if (isolation_ == sql::Isolation::kSerializable) continue;
    part.mysql = {.isolation = isolation_};
    if (part.orders == nullptr)
      NewOrders(Orders::kUnwatched).AttachTo(&part);  // it is not translated then
  }
  return transaction_.Run(std::move(calls));
}

absl::Status StatementRun::WhyStopped() const {
  const absl::Duration limit =
      request_.max_execution_time.value_or(session_.time_limit.value_or(absl::ZeroDuration()));
  if (limit == absl::ZeroDuration() || run::Now() - began_ < limit)
    return session_.why_interrupted();
  return ToStatus(
      {.code = absl::StatusCode::kDeadlineExceeded,
       .sqlite_code = SQLITE_INTERRUPT,
       .message = Text("the statement was stopped after ", absl::FormatDuration(limit),
                       ", its time limit: make it faster, or raise max_execution_time")});
}

}  // namespace sextant::shard

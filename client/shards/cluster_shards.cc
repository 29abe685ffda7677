// See cluster_shards.h. Transactions and cuts; cluster_shards_send.cc moves their requests.
#include "client/shards/cluster_shards.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "sql/request/outline.h"
#include "sql/shard/commit/coordinator.h"
#include "sql/shard/commit/cut.h"
#include "sql/shard/step_statement.h"
#include "sql/text/statement_kind.h"

namespace sextant::client {
namespace {

using shard::Answer;
using shard::Call;
using shard::ShardNumber;
using shard::Step;

constexpr int kSqliteBusySnapshot = 517;
constexpr char kOpenSnapshot[] = "SELECT 1 FROM main.sqlite_schema LIMIT 1";

bool MayWrite(const sql::Statement& statement) {
  const sql::StatementKind kind = sql::KindOfWhole(statement);
  return kind.may_change && !statement.is_only_described &&
         (statement.is_script || kind.verb != sql::Verb::kRelease);
}

sql::Error ConflictOfOrder() {
  return {.code = absl::StatusCode::kAborted,
          .sqlite_code = kSqliteBusySnapshot,
          .message =
              "the transaction is rolled back, retry it; it needed a shard that another "
              "transaction held, and was too large to be replayed",
          .is_retriable = true};
}

shard::CommitId NewCommitId() { return static_cast<shard::CommitId>(run::Random64() >> 1 | 1); }

}  // namespace

std::vector<shard::Reply> ClusterShards::Run(shard::Scope scope, std::vector<Call> calls) {
  SEXTANT_CHECK(std::ranges::adjacent_find(calls, std::greater_equal(), &Call::shard) ==
                calls.end())
      << "the shards of the calls do not rise";
  switch (scope) {
    case shard::Scope::kAlone:
      return RunAlone(std::move(calls));
    case shard::Scope::kCut:
      return RunAtCut(std::move(calls));
    case shard::Scope::kTransaction:
      break;
  }
  for (Call& call : calls) {
    for (sql::Statement& statement : call.statements) sql::Outline(&statement);
  }
  std::vector<shard::Reply> replies = RunInTransaction(calls);
  for (size_t i = 0; i < calls.size(); ++i) AwaitRowLocks(std::move(calls[i]), &replies[i]);
  for (shard::Reply& reply : replies) {
    if (reply.error.has_value()) reply.error->outcome = sql::Outcome::kNotCommitted;
  }
  return replies;
}

// Beside an open transaction or cut, a call gets a session of its own.
std::vector<shard::Reply> ClusterShards::RunAlone(std::vector<Call> calls) {
  std::map<ShardNumber, Session> aside;
  std::vector<Exchange> exchanges;
  for (Call& call : calls) {
    if (IsInTransaction(call.shard)) aside.insert(sessions_.extract(call.shard));
    const bool is_atomic = call.statements.size() > 1;
    exchanges.push_back({.shard = call.shard,
                         .statements = std::move(call.statements),
                         .is_atomic = is_atomic,
                         .version = call.version,
                         .more = call.more});
  }
  std::vector<shard::Reply> replies = Send(std::move(exchanges));
  for (shard::Reply& reply : replies) reply.is_transaction_lost = false;
  for (auto& [shard, session] : aside) Release(std::exchange(sessions_[shard], std::move(session)));
  return replies;
}

std::vector<shard::Reply> ClusterShards::RunCalls(std::vector<Call> calls) {
  std::vector<Exchange> exchanges;
  exchanges.reserve(calls.size());
  for (Call& call : calls) {
    exchanges.push_back(
        {.shard = call.shard, .statements = std::move(call.statements), .more = call.more});
  }
  return Send(std::move(exchanges));
}

absl::StatusOr<std::vector<Lsn>> ClusterShards::TakeCut() {
  if (!cut_.empty()) return cut_;
  SEXTANT_CHECK(order_.joined().empty() && !only_shard_.has_value())
      << "a cut would roll the transaction back";
  shard::Cut cut(volumes_.size());
  Drive(cut);
  cut_ = cut.lsns();
  if (!cut_.empty()) return cut_;
  const sql::Error error = failure_.value_or(sql::Error{
      .code = absl::StatusCode::kDeadlineExceeded,
      .message = "the shards did not answer quickly enough for a consistent read: retry"});
  RollBackExcept({});
  return absl::Status(error.code, error.message);
}

absl::StatusOr<Lsn> ClusterShards::AskReadPoint(ShardNumber shard) {
  const shard::Reply reply = std::move(Send({{shard, {{.sql = kOpenSnapshot}}}})[0]);
  if (reply.error.has_value()) return absl::Status(reply.error->code, reply.error->message);
  return sessions_[shard].link->newest_seen();
}

absl::Status ClusterShards::BeginCutAt(const std::vector<Lsn>& cut) {
  std::vector<Exchange> exchanges;
  for (const ShardNumber shard : shard::NumbersOfShards(cut.size())) {
    ReadAt(shard, cut[shard.value()]);
    exchanges.push_back({shard, {{.sql = "BEGIN READ ONLY"}, {.sql = kOpenSnapshot}}});
  }
  for (const shard::Reply& reply : Send(std::move(exchanges))) {
    if (!reply.error.has_value()) continue;
    RollBackExcept({});
    return {reply.error->code, reply.error->message};
  }
  cut_ = cut;
  return absl::OkStatus();
}

std::vector<shard::Reply> ClusterShards::RunAtCut(std::vector<Call> calls) {
  absl::Status status = TakeCut().status();
  for (const Call& call : calls) {
    if (status.ok() && (call.shard.value() >= cut_.size() || !IsInTransaction(call.shard))) {
      status = absl::AbortedError(
          Text("the snapshot of shard ", call.shard, " is lost: retry the transaction"));
    }
    read_at_cut_.insert(call.shard);
  }
  if (status.ok()) return RunCalls(std::move(calls));
  const sql::Error error = sql::ErrorFromStatus(status, !absl::IsCancelled(status));
  return std::vector<shard::Reply>(calls.size(), {.error = error, .is_transaction_lost = true});
}

void ClusterShards::EndCut() {
  read_at_cut_.clear();
  if (!std::exchange(cut_, {}).empty()) RollBackExcept({});
}

// The shards that were read replay that under their write locks.
void ClusterShards::JoinCut() {
  for (const ShardNumber shard : read_at_cut_) {
    if (!IsInTransaction(shard)) failure_ = ConflictOfOrder();
    order_.Join(shard);
  }
  RollBackExcept(std::exchange(read_at_cut_, {}));
  cut_.clear();
}

std::vector<shard::Reply> ClusterShards::RunInTransaction(const std::vector<Call>& calls) {
  failure_.reset();
  if (!cut_.empty()) JoinCut();
  const size_t count = calls.size();
  for (const Call& call : calls) {
    if (std::ranges::any_of(call.statements, MayWrite)) writers_.insert(call.shard);
  }
  if (is_concurrent_ && order_.joined().empty() && count == 1) {
    if (only_shard_ == calls[0].shard) return RunCalls(calls);
    if (!only_shard_.has_value()) {
      only_shard_ = calls[0].shard;
      std::vector<sql::Statement> statements = calls[0].statements;
      statements.insert(statements.begin(), {.sql = "BEGIN CONCURRENT"});
      return Send({{.shard = calls[0].shard,
                    .statements = std::move(statements),
                    .own_statements = 1,
                    .more = calls[0].more}});
    }
  }
  if (only_shard_.has_value()) order_.JoinConcurrent(*std::exchange(only_shard_, std::nullopt));
  if (count == 1 && !order_.joined().contains(calls[0].shard)) passenger_ = calls[0];
  for (const Call& call : calls) order_.Join(call.shard);
  if (!failure_.has_value()) Drive(order_);
  passenger_.reset();
  std::optional<shard::Reply> reply = std::exchange(passenger_reply_, std::nullopt);
  if (!order_.holds_all()) {
    return std::vector<shard::Reply>(
        count, {.error = failure_.value_or(ConflictOfOrder()), .is_transaction_lost = true});
  }
  if (reply.has_value()) return {*std::move(reply)};
  return RunCalls(calls);
}

void ClusterShards::AwaitRowLocks(Call call, shard::Reply* reply) {
  while (reply->error.has_value() && reply->error->sqlite_code == shard::kMustYieldCode &&
         !reply->is_transaction_lost) {
    if (!AwaitYielded(call.shard)) {
      reply->error = failure_.value_or(ConflictOfOrder());
      reply->is_transaction_lost = !order_.holds_all() || !IsInTransaction(call.shard);
      return;
    }
    Call rest{
        .shard = call.shard,
        .statements = {call.statements.begin() + std::ssize(reply->results), call.statements.end()},
        .more = call.more};
    shard::Reply more = std::move(RunCalls({std::move(rest)})[0]);
    more.results.insert(more.results.begin(), std::make_move_iterator(reply->results.begin()),
                        std::make_move_iterator(reply->results.end()));
    *reply = std::move(more);
  }
}

bool ClusterShards::AwaitYielded(ShardNumber shard) {
  failure_.reset();
  if (!order_.holds_all()) return false;
  std::vector<Step> yields;
  for (const ShardNumber joined : order_.joined())
    yields.push_back({.kind = Step::kYield, .shard = joined});
  const std::vector<Answer> answers = RunSteps(yields);
  order_.NoteAllYielded();
  if (std::ranges::count(answers, Answer::kDone, &Answer::result) != std::ssize(answers))
    return false;
  const bool is_granted =
      RunSteps({{.kind = Step::kAwait, .shard = shard}})[0].result == Answer::kDone;
  const std::optional<sql::Error> why = failure_;
  if (!is_granted && (!why.has_value() || why->code != absl::StatusCode::kDeadlineExceeded))
    return false;
  Drive(order_);
  if (order_.holds_all()) failure_ = why;
  return is_granted && order_.holds_all();
}

std::optional<sql::Error> ClusterShards::Commit() {
  const std::set<ShardNumber> shards =
      only_shard_.has_value() ? std::set{*only_shard_} : order_.joined();
  std::optional<sql::Error> error;
  const auto is_open = [this](ShardNumber shard) { return IsInTransaction(shard); };
  if (!order_.holds_all() || !std::ranges::all_of(shards, is_open)) {
    error = sql::ErrorFromStatus(
        absl::AbortedError("nothing was committed: the transaction was lost on a shard; retry it"),
        /*is_retriable=*/true);
  } else if (!shards.empty()) {
    {
      const std::lock_guard lock(mutex_);
      is_ending_ = true;
    }
    shard::Coordinator coordinator(NewCommitId(), shards, writers_);
    Drive(coordinator);
    SEXTANT_CHECK(coordinator.result() == Answer::kDone || failure_.has_value())
        << "a commit that has failed would be acknowledged";
    if (coordinator.result() != Answer::kDone) error = failure_;
    if (coordinator.result() == Answer::kFailed && error->outcome == sql::Outcome::kUnknown) {
      error = sql::ErrorFromStatus(
          absl::AbortedError("nothing was committed: a shard has failed; retry the transaction"),
          /*is_retriable=*/true);
    }
  }
  Rollback();
  return error;
}

void ClusterShards::Rollback() {
  RollBackExcept({});
  cut_.clear();
  read_at_cut_.clear();
  order_ = {};
  writers_.clear();
  is_concurrent_ = false;
  only_shard_.reset();
}

// A session that does not roll back is closed, which does.
void ClusterShards::RollBackExcept(const std::set<ShardNumber>& kept) {
  std::vector<Exchange> exchanges;
  for (const auto& [shard, session] : sessions_) {
    if (!kept.contains(shard) && IsInTransaction(shard) && !session.link->has_unread_rows()) {
      exchanges.push_back(ExchangeOf({.kind = Step::kRollback, .shard = shard}));
    }
  }
  {
    const std::lock_guard lock(mutex_);
    is_ending_ = true;
  }
  Send(std::move(exchanges));
  std::erase_if(sessions_, [&](const auto& entry) {
    return !kept.contains(entry.first) && IsInTransaction(entry.first);
  });
  const std::lock_guard lock(mutex_);
  is_ending_ = false;
}

void ClusterShards::Drive(shard::Rounds& rounds) {
  failure_.reset();
  std::vector<Answer> answers;
  for (std::vector<Step> steps; !(steps = rounds.Next(answers)).empty();) answers = RunSteps(steps);
}

std::vector<Answer> ClusterShards::RunSteps(const std::vector<Step>& steps) {
  std::vector<Exchange> exchanges;
  std::vector<size_t> own_statements;
  for (const Step& step : steps) {
    exchanges.push_back(ExchangeOf(step));
    own_statements.push_back(std::exchange(exchanges.back().own_statements, 0));
  }
  std::vector<shard::Reply> replies = Send(std::move(exchanges));
  std::vector<Answer> answers;
  answers.reserve(steps.size());
  for (size_t i = 0; i < steps.size(); ++i)
    answers.push_back(AnswerOf(steps[i], own_statements[i], std::move(replies[i])));
  return answers;
}

ClusterShards::Exchange ClusterShards::ExchangeOf(const Step& step) {
  Exchange exchange{.shard = step.shard,
                    .is_optional = step.kind == Step::kApply || step.kind == Step::kDiscard ||
                                   step.kind == Step::kRollback};
  std::vector<sql::Statement>& statements = exchange.statements;
  if (step.kind == Step::kLock && !IsInTransaction(step.shard)) {
    statements.push_back({.sql = "BEGIN DEFERRED"});
  }
  if (step.kind == Step::kRollback) {
    statements.push_back({.sql = "ROLLBACK"});
  } else if (step.kind != Step::kCommit) {
    const size_t home = step.promise.home.value();
    statements.push_back(
        shard::ToStatement({step, home < volumes_.size() ? volumes_[home] : VolumeId()}));
  }
  if (step.kind == Step::kCommit || step.kind == Step::kDecide) {
    statements.push_back({.sql = "COMMIT"});
  }
  exchange.own_statements = statements.size();
  if (step.kind == Step::kLock && passenger_.has_value() && passenger_->shard == step.shard) {
    statements.insert(statements.end(), passenger_->statements.begin(),
                      passenger_->statements.end());
    exchange.more = passenger_->more;
  }
  return exchange;
}

Answer ClusterShards::AnswerOf(const Step& step, size_t own_statements, shard::Reply reply) {
  const bool has_passenger =
      step.kind == Step::kLock && passenger_.has_value() && passenger_->shard == step.shard;
  if (has_passenger && reply.results.size() >= own_statements && !reply.is_transaction_lost) {
    reply.results.erase(reply.results.begin(),
                        reply.results.begin() + static_cast<ptrdiff_t>(own_statements));
    if (reply.error.has_value()) {
      reply.error->statement_index -= std::min(reply.error->statement_index, own_statements);
    }
    passenger_reply_ = std::move(reply);
    return {};
  }
  if (!reply.error.has_value()) {
    const bool has_row =
        step.kind == Step::kPin || step.kind == Step::kConfirm || step.kind == Step::kAdvance;
    if (!has_row) return {};
    const auto answer =
        reply.results.empty() ? std::nullopt : shard::ParseAnswer(reply.results[0].rows);
    if (answer.has_value()) return *answer;
    reply.error = sql::Error{.code = absl::StatusCode::kInternal,
                             .message = Text("the answer of shard ", step.shard, " is malformed")};
  }
  const bool may_be_refused = step.kind == Step::kLock || step.kind == Step::kYield;
  if (may_be_refused && reply.error->code == shard::kStepRefused && reply.error->sqlite_code == 0) {
    return {Answer::kRefused};
  }
  const bool commits = step.kind == Step::kCommit || step.kind == Step::kDecide;
  const bool is_unknown = commits && reply.error->outcome != sql::Outcome::kNotCommitted;
  reply.error->statement_index -= std::min(reply.error->statement_index, own_statements);
  if (!failure_.has_value()) failure_ = std::move(reply.error);
  return {is_unknown ? Answer::kUnknown : Answer::kFailed};
}

}  // namespace sextant::client

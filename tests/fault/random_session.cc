// See random_session.h.
#include "tests/fault/random_session.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "fault/load/clock.h"
#include "fault/load/statements.h"

namespace sextant::testing {
namespace {

using fault::ListOp;
using fault::Outcome;

void Sleep(uint64_t us) { std::this_thread::sleep_for(std::chrono::microseconds(us)); }

Outcome OutcomeOf(const absl::Status& status) {
  if (status.ok()) return Outcome::kCommitted;
  return client::IsOutcomeUnknown(status) ? Outcome::kUnknown : Outcome::kAborted;
}

}  // namespace

std::string RandomSession::Step::Sql() const {
  switch (kind) {
    case kAppend:
      return Text("INSERT INTO lists VALUES(", key, ",'", value,
                  ",') ON CONFLICT(k) DO UPDATE SET v=v||excluded.v");
    case kRead:
      return Text("SELECT v FROM lists WHERE k=", key);
    case kSavepoint:
      return Text("SAVEPOINT s", savepoint);
    case kRollBackTo:
      return Text("ROLLBACK TO s", savepoint);
    case kRelease:
      return Text("RELEASE s", savepoint);
  }
  return "";
}

void RandomSession::Transaction::Apply(const Step& step, const client::Result* result) {
  switch (step.kind) {
    case Step::kAppend:
      ops.push_back(ListOp::Append(step.key, step.value));
      return;
    case Step::kRead:
      if (result == nullptr) return;
      ops.push_back(ListOp::Read(
          step.key, result->rows.empty() ? std::vector<int64_t>()
                                         : fault::ParseList(client::ToText(result->rows[0][0]))));
      return;
    case Step::kSavepoint:
      savepoints.push_back(ops.size());
      return;
    case Step::kRollBackTo: {
      savepoints.resize(step.savepoint + 1);
      const auto begin = ops.begin() + static_cast<std::ptrdiff_t>(savepoints.back());
      // What was read since then may show what is undone.
      ops.erase(std::remove_if(begin, ops.end(), [](const ListOp& op) { return !op.appended; }),
                ops.end());
      for (auto op = begin; op != ops.end(); ++op) op->is_undone = true;
      return;
    }
    case Step::kRelease:
      savepoints.resize(step.savepoint);
      return;
  }
}

RandomSession::RandomSession(Stage* stage, int number, uint64_t seed)
    : stage_(*stage), number_(number), prng_(seed), client_(stage->endpoints) {
  constexpr client::Preference kPreferences[] = {
      client::Preference::kWriter, client::Preference::kReader, client::Preference::kAny};
  options_.preference = kPreferences[stage->is_binlog ? 0 : number % 3];
  Renew();
}

void RandomSession::Renew() {
  if (session_ != nullptr) options_.token = session_->token();
  session_ = client_.NewSession(options_);
  log_ += "a new session\n";
}

void RandomSession::Start() {
  thread_ = std::thread([this] {
    while (!stage_.is_over) open_.has_value() ? PlayInside() : PlayOutside();
    session_.reset();
    if (open_.has_value()) Note(*std::move(open_), Outcome::kAborted);
  });
}

void RandomSession::PlayOutside() {
  switch (prng_.Below(4)) {
    case 0:
      return Begin();
    case 1:
      return PlayAtomic();
    default:
      return PlayStatements();
  }
}

void RandomSession::PlayInside() {
  if (prng_.OneIn(30)) {
    const auto limit = static_cast<uint64_t>(absl::ToInt64Microseconds(stage_.idle_limit));
    Sleep(prng_.Between(limit / 2, limit * 2));
  }
  switch (prng_.Below(30)) {
    case 0:  // it goes away
      Renew();
      return Note(*std::exchange(open_, std::nullopt), Outcome::kAborted);
    case 1:  // an error, unless the server has ended the transaction
      return Begin();
    case 2:
    case 3:
      Ask({"ROLLBACK"}).status().IgnoreError();
      if (session_->in_transaction()) return;
      return Note(*std::exchange(open_, std::nullopt), Outcome::kAborted);
    case 4:
    case 5:
    case 6:
    case 7:
    case 8:
      return Commit();
    default:
      break;
  }
  const Step step = Draw(*open_);
  const auto reply = Ask({step.Sql()});
  if (reply.ok()) {
    open_->Apply(step, &reply->results.at(0));
  } else if (step.kind == Step::kAppend) {
    open_->ops.push_back(ListOp::Undone(step.key, step.value));
  }
}

void RandomSession::Begin() {
  constexpr const char* kWays[] = {"BEGIN", "BEGIN DEFERRED", "BEGIN READ ONLY", "SAVEPOINT s0"};
  const size_t way = prng_.Below(open_.has_value() ? 3 : 4);
  Transaction begun{.invoked = fault::MonotonicNow(), .is_by_savepoint = way == 3};
  if (begun.is_by_savepoint) begun.savepoints.push_back(0);
  const bool has_begun = Ask({kWays[way]}).ok();
  if (open_.has_value()) {
    if (!has_begun) return;
    Note(*std::move(open_), Outcome::kAborted);
  }
  // Even if it could not begin: what follows is said as part of it.
  open_ = std::move(begun);
}

void RandomSession::Commit() {
  const bool releases = open_->is_by_savepoint && prng_.OneIn(2);
  const auto reply = Ask({releases ? "RELEASE s0" : "COMMIT"});
  const Outcome outcome = OutcomeOf(reply.status());
  // It could not be taken for the moment.
  if (outcome == Outcome::kAborted && session_->in_transaction()) return;
  if (session_->in_transaction()) Renew();
  Note(*std::exchange(open_, std::nullopt), outcome, reply.ok() ? reply->lsn : 0);
}

void RandomSession::PlayStatements() {
  std::vector<Step> steps;
  std::vector<std::string> statements;
  for (uint64_t left = prng_.OneIn(3) ? prng_.Between(2, 4) : 1; left > 0; --left) {
    steps.push_back(DrawWork());
    statements.push_back(steps.back().Sql());
  }
  const fault::Nanos invoked = fault::MonotonicNow();
  const auto reply = Ask(statements);
  const size_t done = reply.ok() ? steps.size() : client::InfoOf(reply.status()).statement_index;
  for (size_t i = 0; i < steps.size(); ++i) {
    Transaction transaction{.invoked = invoked};
    transaction.Apply(steps[i], reply.ok() ? &reply->results.at(i) : nullptr);
    Note(std::move(transaction), i < done ? Outcome::kCommitted : OutcomeOf(reply.status()),
         reply.ok() && steps.size() == 1 ? reply->lsn : 0);
  }
}

void RandomSession::PlayAtomic() {
  Transaction planned, told;
  planned.invoked = told.invoked = fault::MonotonicNow();
  std::vector<Step> steps;
  std::vector<std::string> statements;
  for (uint64_t left = prng_.Between(1, 8); left > 0; --left) {
    steps.push_back(Draw(planned));
    statements.push_back(steps.back().Sql());
    planned.Apply(steps.back(), nullptr);
  }
  const auto reply = Ask(statements, /*is_atomic=*/true);
  if (!reply.ok()) return Note(std::move(planned), OutcomeOf(reply.status()));
  for (size_t i = 0; i < steps.size(); ++i) told.Apply(steps[i], &reply->results.at(i));
  Note(std::move(told), Outcome::kCommitted, reply->lsn);
}

RandomSession::Step RandomSession::DrawWork() {
  Step step{.key = stage_.first_key + static_cast<int64_t>(prng_.Below(Stage::kLists))};
  if (prng_.OneIn(2)) {
    step.kind = Step::kAppend;
    step.value = ++stage_.last_value;
  }
  return step;
}

RandomSession::Step RandomSession::Draw(const Transaction& transaction) {
  const size_t depth = transaction.savepoints.size();
  const size_t outermost = transaction.is_by_savepoint ? 1 : 0;  // whose release is no commit
  switch (prng_.Below(10)) {
    case 0:
    case 1:
      return {.kind = Step::kSavepoint, .savepoint = depth};
    case 2:
      if (depth == 0) break;
      return {.kind = Step::kRollBackTo, .savepoint = prng_.Below(depth)};
    case 3:
      if (depth <= outermost) break;
      return {.kind = Step::kRelease, .savepoint = prng_.Between(outermost, depth - 1)};
    default:
      break;
  }
  return DrawWork();
}

absl::StatusOr<client::Reply> RandomSession::Ask(const std::vector<std::string>& statements,
                                                 bool is_atomic) {
  client::Request request{.is_atomic = is_atomic};
  for (const std::string& sql : statements) request.statements.push_back({.sql = sql});
  if (prng_.OneIn(12)) request.timeout = absl::Milliseconds(prng_.Between(1, 30));
  std::thread impatient;
  if (prng_.OneIn(15)) {
    impatient = std::thread([this, us = prng_.Below(8'000)] {
      Sleep(us);
      session_->Cancel();
    });
  }
  log_ += Text(fault::MonotonicNow(), is_atomic ? " atomic: " : " ",
               std::string(absl::StrJoin(statements, "; ")));
  auto reply = session_->Execute(std::move(request));
  if (impatient.joinable()) impatient.join();
  log_ +=
      Text(" -> ", fault::MonotonicNow(), " ", session_->address(), " ", reply.status().ToString(),
           client::IsOutcomeUnknown(reply.status()) ? " UNKNOWN" : "", "\n");
  return reply;
}

void RandomSession::Note(Transaction transaction, Outcome outcome, uint64_t lsn) {
  if (transaction.ops.empty()) return;
  bool writes = false, reads = false;
  for (const ListOp& op : transaction.ops) {
    writes |= op.appended.has_value() && !op.is_undone;
    reads |= !op.appended.has_value();
  }
  // What was only read has been shown, however that ended.
  if (!writes) outcome = reads ? Outcome::kCommitted : Outcome::kAborted;
  const bool is_committed = outcome == Outcome::kCommitted;
  if (writes && is_committed) ++stage_.commits;
  history_.push_back({.session = number_,
                      .node = session_ == nullptr ? "" : session_->address(),
                      .invoked = transaction.invoked,
                      .completed = is_committed ? fault::MonotonicNow() : fault::kNever,
                      .outcome = outcome,
                      .is_strict = writes || options_.preference == client::Preference::kWriter,
                      .lsn = Lsn(lsn),
                      .is_lsn_exact = !stage_.is_binlog,
                      .ops = std::move(transaction.ops)});
}

}  // namespace sextant::testing

// See transaction.h.
#include "shards/router/transaction.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "shards/router/failure.h"
#include "sql/shard/guard.h"

namespace sextant::shard {
namespace {

sql::Statement MarkSql(std::string_view verb, size_t index) {
  return {Text(verb, " sextant_", index)};
}

}  // namespace

void Transaction::ForgetShards() {
  joined_.clear();
  read_.clear();
  committed_catalog_.reset();
  is_writing_ = may_have_deferred_writes_ = has_changed_catalog_ = is_broken_ = false;
}

absl::Status Transaction::Commit() {
  for (const std::string& name : std::exchange(temporary_tables_, {})) {
    if (!has_changed_catalog_ || catalog_->schema().Find(name) == nullptr) continue;
    Rollback();
    return Cannot(Text("keep the temporary table ", name, " beyond its transaction"),
                  "nothing was committed; drop it before COMMIT");
  }
  std::optional<sql::Error> error;
  if (is_writing_) {
    error = shards_.Commit();
  } else if (uses_shards()) {
    shards_.EndCut();
  }
  if (has_changed_catalog_ && !error.has_value()) shared_.Publish(catalog_);
  ForgetShards();
  Rollback();
  return error.has_value() ? ToStatus(*error) : absl::OkStatus();
}

void Transaction::Rollback() {
  if (is_writing_ || uses_shards()) shards_.Rollback();
  ForgetShards();
  begin_.reset();
  is_begun_by_mark_ = false;
  marks_.clear();
  own_settings_.clear();
  temporary_tables_.clear();
}

void Transaction::Savepoint(std::string name) {
  if (!is_open()) {
    Begin({.is_deferred = true});
    is_begun_by_mark_ = true;
  }
  marks_.push_back({std::move(name), has_changed_catalog_ ? catalog_ : nullptr});
}

absl::StatusOr<size_t> Transaction::FindMark(const std::string& name) const {
  for (size_t index = marks_.size(); index-- > 0;) {
    if (marks_[index].name == name) return index;
  }
  return SqliteFailure(SQLITE_ERROR, Text("no such savepoint: ", name));
}

void Transaction::DropMarks(size_t count_left) {
  SEXTANT_CHECK(count_left <= marks_.size());
  marks_.resize(count_left);
  for (auto& [shard, joined] : joined_) joined.current = std::min(joined.current, count_left);
}

absl::Status Transaction::Release(const std::string& name) {
  ASSIGN_OR_RETURN(const size_t index, FindMark(name));
  if (index == 0 && is_begun_by_mark_) return Commit();
  DropMarks(index);
  return absl::OkStatus();
}

absl::Status Transaction::RollBackTo(const std::string& name) {
  ASSIGN_OR_RETURN(const size_t index, FindMark(name));
  return RollBackToMark(index);
}

absl::Status Transaction::RollBackToMark(size_t index) {
  std::vector<Call> calls;
  for (auto& [shard, joined] : joined_) {
    if (joined.current <= index) continue;  // it has done nothing since
    calls.push_back({shard, {MarkSql("ROLLBACK TO", index)}});
    joined.marks = index + 1;
  }
  DropMarks(index + 1);
  absl::Status status;
  if (!calls.empty())
    status = Send(Scope::kTransaction, std::move(calls), /*has_prologue=*/false).status();
  is_broken_ |= !status.ok();
  if (status.ok() && has_changed_catalog_) {
    has_changed_catalog_ = marks_[index].catalog != nullptr;
    Use(has_changed_catalog_ ? marks_[index].catalog : committed_catalog_);
  }
  return status;
}

void Transaction::Use(std::shared_ptr<RouterSchema> catalog) {
  SEXTANT_CHECK(catalog != nullptr);
  if (catalog == catalog_) return;
  if (catalog_ == nullptr || catalog_->map() != catalog->map()) shards_.UseMap(catalog->map());
  catalog_ = std::move(catalog);
}

absl::Status Transaction::Load(Scope scope, ShardNumber shard) {
  const auto ask = [&](std::vector<sql::Statement> queries)
      -> absl::StatusOr<std::vector<sql::StatementResult>> {
    ASSIGN_OR_RETURN(Answers answers,
                     Send(scope, {{shard, std::move(queries)}}, /*has_prologue=*/false));
    return std::move(answers[0]);
  };
  ASSIGN_OR_RETURN(std::shared_ptr<RouterSchema> loaded, RouterSchema::Load(ask));
  Use(std::move(loaded));
  return absl::OkStatus();
}

absl::Status Transaction::ReloadCatalog() {
  SEXTANT_CHECK(is_writing_) << "the catalog has changed without a write";
  if (!std::exchange(has_changed_catalog_, true)) committed_catalog_ = catalog_;
  return Load(Scope::kTransaction, kFirstShard);
}

absl::Status Transaction::BeginStatement() {
  must_repeat_ = is_aborted_ = has_own_mark_ = false;
  was_fresh_ = !uses_shards();
  is_confirmed_ = !was_fresh_;
  if (!was_fresh_) return absl::OkStatus();
  const std::optional<ShardNumber> outdated_at = std::exchange(outdated_at_, std::nullopt);
  std::shared_ptr<RouterSchema> newest = shared_.newest();
  // With one shard, changes of the schema pass no router and leave the version as it is.
  if (newest == nullptr || newest->map().shards.size() == 1 ||
      (outdated_at.has_value() && newest == catalog_)) {
    is_confirmed_ = true;  // or else it cannot be
    RETURN_IF_ERROR(Load(Scope::kAlone, outdated_at.value_or(kFirstShard)));
    shared_.Publish(catalog_);
  } else {
    Use(std::move(newest));
  }
  if (is_open() && !begin_->is_read_only && !begin_->is_deferred) BeginWrite(/*has_steps=*/false);
  return absl::OkStatus();
}

void Transaction::BeginWrite(bool has_steps) {
  if (has_steps && is_open() && !std::exchange(has_own_mark_, true)) Savepoint("");
  if (std::exchange(is_writing_, true) || !is_open()) return;
  const bool by_setting =
      catalog_->schema().settings.concurrent_transactions && !begin_->is_exclusive;
  if (begin_->is_concurrent || by_setting) shards_.BeginConcurrent();
}

absl::Status Transaction::EndStatement(absl::Status outcome) {
  SEXTANT_CHECK(!has_own_mark_ || !marks_.empty()) << "the statement's savepoint is gone";
  // An outdated catalog may be the reason for the router's own errors.
  if (!outcome.ok() && !is_confirmed_ && !is_broken_) Confirm().IgnoreError();
  if (outdated_at_.has_value() && was_fresh_) {
    must_repeat_ = true;
    if (is_writing_ || uses_shards()) shards_.Rollback();
    ForgetShards();
    if (has_own_mark_) marks_.pop_back();
    return absl::AbortedError("the schema or the shards keep changing: retry");
  }
  if (outdated_at_.has_value())
    outcome = absl::AbortedError("the schema or the shards have changed");
  if (!is_open() && outcome.ok()) return Commit();
  if (!outcome.ok() && is_open() && !is_broken_) {
    // Without a savepoint, what the guard objects to cannot be undone.
    is_broken_ = !has_own_mark_ && ToError(outcome).sqlite_code == kGuardCode;
    if (has_own_mark_) RollBackToMark(marks_.size() - 1).IgnoreError();
    is_aborted_ = is_broken_;
  }
  if (is_broken_ || !is_open()) {
    Rollback();
  } else if (has_own_mark_) {
    DropMarks(marks_.size() - 1);
  }
  return outcome;
}

ShardNumber Transaction::AnyShard() {
  if (!joined_.empty()) return joined_.begin()->first;
  if (!read_.empty()) return *read_.begin();
  if (begins_at_first_shard_) return kFirstShard;
  return ShardNumber(shared_.NextTurn() % catalog_->map().shards.size());
}

std::vector<sql::Statement> Transaction::Prologue(Scope scope, ShardNumber shard) {
  std::vector<sql::Statement> prologue;
  const bool is_new = scope == Scope::kAlone || (scope == Scope::kCut ? read_.insert(shard).second
                                                                      : !joined_.contains(shard));
  if (is_new && catalog_->map().version != 0)
    prologue.push_back({kExpectVersion, {catalog_->map().version}});
  if (scope != Scope::kTransaction) return prologue;
  Joined& joined = joined_[shard];
  while (joined.settings < own_settings_.size())
    prologue.push_back({own_settings_[joined.settings++]});
  if (joined.marks > joined.current) prologue.push_back(MarkSql("RELEASE", joined.current));
  while (joined.current < marks_.size()) prologue.push_back(MarkSql("SAVEPOINT", joined.current++));
  joined.marks = joined.current;
  return prologue;
}

absl::StatusOr<Answers> Transaction::Send(Scope scope, std::vector<Call> calls, bool has_prologue) {
  std::vector<std::pair<ShardNumber, size_t>> prologues;
  for (Call& call : calls) {
    std::vector<sql::Statement> prologue;
    if (has_prologue) prologue = Prologue(scope, call.shard);
    prologues.emplace_back(call.shard, prologue.size());
    call.statements.insert(call.statements.begin(), std::make_move_iterator(prologue.begin()),
                           std::make_move_iterator(prologue.end()));
  }
  is_confirmed_ |= has_prologue;
  std::vector<Reply> replies = shards_.Run(scope, std::move(calls));
  SEXTANT_CHECK(replies.size() == prologues.size()) << "a call has not one reply";
  absl::Status failure;
  Answers answers;
  for (size_t i = 0; i < replies.size(); ++i) {
    Reply& reply = replies[i];
    const auto [shard, skipped] = prologues[i];
    if (!reply.error.has_value()) {
      reply.results.erase(reply.results.begin(),
                          reply.results.begin() + static_cast<ptrdiff_t>(skipped));
      answers.push_back(std::move(reply.results));
      continue;
    }
    if (reply.error->sqlite_code == kStaleCode) outdated_at_ = shard;
    const bool breaks =
        scope != Scope::kAlone && (reply.is_transaction_lost || reply.results.size() < skipped);
    if (failure.ok() || (breaks && !is_broken_)) failure = ToStatus(*reply.error);
    is_broken_ |= breaks;
  }
  RETURN_IF_ERROR(failure);
  return answers;
}

absl::StatusOr<Answers> Transaction::Run(std::vector<Call> calls) {
  return Send(is_writing_ ? Scope::kTransaction : Scope::kCut, std::move(calls),
              /*has_prologue=*/true);
}

bool Transaction::runs_alone() const {
  return !is_open() && !is_writing_ && !uses_shards() && catalog_->map().version != 0;
}

absl::StatusOr<Answers> Transaction::RunOnce(Call call) {
  const bool shard_checks = runs_alone() && call.statements.size() == 1;
  if (shard_checks) call.version = catalog_->map().version;
  is_confirmed_ |= shard_checks;
  std::vector<Call> calls;
  calls.push_back(std::move(call));
  if (is_open() || is_writing_ || uses_shards()) return Run(std::move(calls));
  return Send(Scope::kAlone, std::move(calls), /*has_prologue=*/!shard_checks);
}

absl::StatusOr<sql::StatementResult> Transaction::ReadMore(std::unique_ptr<MoreRows>* more) {
  Reply reply = (*more)->Next();
  if (!reply.has_more) more->reset();
  is_broken_ |= reply.is_transaction_lost && uses_shards();
  if (reply.error.has_value()) return ToStatus(*reply.error);
  if (reply.results.size() != 1) return absl::InternalError("a shard's rows are malformed");
  return std::move(reply.results[0]);
}

bool Transaction::BeginAhead() {
  if (is_open() || outdated_at_.has_value()) return false;
  std::shared_ptr<RouterSchema> newest = shared_.newest();
  if (newest == nullptr || newest->map().shards.size() == 1) return false;
  Use(std::move(newest));
  return runs_alone();
}

bool Transaction::SendAhead(Call call) {
  SEXTANT_CHECK(runs_alone()) << "a statement of a transaction is sent ahead";
  call.version = catalog_->map().version;
  ahead_at_ = call.shard;
  return shards_.SendAhead(std::move(call));
}

std::optional<absl::StatusOr<sql::StatementResult>> Transaction::ReceiveAhead() {
  Reply reply = shards_.ReceiveAhead();
  if (!reply.error.has_value()) return std::move(reply.results[0]);
  if (reply.error->sqlite_code != kStaleCode) return ToStatus(*reply.error);
  outdated_at_ = ahead_at_;
  return std::nullopt;
}

absl::StatusOr<sql::StatementResult> Transaction::Ask(sql::Statement statement,
                                                      std::optional<ShardNumber> shard) {
  std::vector<Call> calls(1);
  calls[0].shard = shard.has_value() ? *shard : AnyShard();
  calls[0].statements.push_back(std::move(statement));
  ASSIGN_OR_RETURN(Answers answers,
                   uses_shards() ? Run(std::move(calls))
                                 : Send(Scope::kAlone, std::move(calls), /*has_prologue=*/false));
  return answers[0].empty() ? sql::StatementResult() : std::move(answers[0][0]);
}

absl::Status Transaction::Confirm() {
  if (is_confirmed_) return absl::OkStatus();
  return Send(Scope::kAlone, {{AnyShard()}}, /*has_prologue=*/true).status();
}

}  // namespace sextant::shard

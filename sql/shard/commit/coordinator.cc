// See coordinator.h.
#include "sql/shard/commit/coordinator.h"

#include <algorithm>

#include "common/base/check.h"

namespace sextant::shard {
namespace {

// A prepared shard keeps its write lock while it waits for its home's, so the home is the highest.
ShardNumber HomeAmong(const std::set<ShardNumber>& shards) {
  SEXTANT_CHECK(!shards.empty()) << "a commit without shards";
  return *shards.rbegin();
}

}  // namespace

// A shard that was only read prepares too, because a failover would otherwise free its write lock.
Coordinator::Coordinator(CommitId id, const std::set<ShardNumber>& shards,
                         const std::set<ShardNumber>& writers)
    : promise_{id, HomeAmong(shards)}, has_written_(!writers.empty()) {
  SEXTANT_CHECK(std::ranges::includes(shards, writers)) << "a written shard is left out";
  for (const ShardNumber shard : shards) {
    if (shard != promise_.home) others_.push_back(shard);
  }
}

std::vector<Step> Coordinator::Next(const std::vector<Answer>& answers) {
  const bool are_done = std::ranges::all_of(
      answers, [](const Answer& answer) { return answer.result == Answer::kDone; });
  switch (phase_) {
    case Phase::kStart: {
      if (has_written_ && !others_.empty()) {
        phase_ = Phase::kPreparing;
        return ToOthers(Step::kPrepare);
      }
      // For a transaction that only read, each answer proves that the write lock was never lost.
      phase_ = Phase::kCommitting;
      std::vector<Step> commits = ToOthers(Step::kCommit);
      commits.push_back({.kind = Step::kCommit, .shard = promise_.home});
      return commits;
    }
    case Phase::kCommitting:
      SEXTANT_CHECK(answers.size() == others_.size() + 1);
      phase_ = Phase::kOver;
      if (are_done || has_written_) result_ = answers.back().result;
      return {};
    case Phase::kPreparing:
      SEXTANT_CHECK(answers.size() == others_.size()) << "a decision before all prepares";
      if (!are_done) return Abort();
      phase_ = Phase::kDeciding;
      return {{Step::kDecide, promise_.home, promise_, others_}};
    case Phase::kDeciding:
      SEXTANT_CHECK(answers.size() == 1);
      phase_ = Phase::kOver;
      result_ = answers[0].result;
      if (result_ == Answer::kUnknown) return {};
      return are_done ? ToOthers(Step::kApply) : Abort();
    case Phase::kOver:
      break;
  }
  return {};
}

std::vector<Step> Coordinator::ToOthers(Step::Kind kind) const {
  std::vector<Step> steps;
  steps.reserve(others_.size() + 1);
  for (const ShardNumber shard : others_) steps.push_back({kind, shard, promise_});
  return steps;
}

std::vector<Step> Coordinator::Abort() {
  phase_ = Phase::kOver;
  std::vector<Step> steps = ToOthers(Step::kDiscard);
  steps.push_back({.kind = Step::kRollback, .shard = promise_.home});
  return steps;
}

}  // namespace sextant::shard

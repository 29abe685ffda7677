// See lock_order.h.
#include "sql/shard/commit/lock_order.h"

#include <algorithm>

#include "common/base/check.h"

namespace sextant::shard {

void LockOrder::JoinConcurrent(ShardNumber shard) {
  SEXTANT_CHECK(held_.empty()) << "a concurrent transaction has used a second shard";
  joined_.insert(shard);
  may_hold_.insert(shard);
}

std::vector<Step> LockOrder::Next(const std::vector<Answer>& answers) {
  SEXTANT_CHECK(answers.size() == sent_.size()) << "a step has not one answer";
  bool goes_on = true;
  for (size_t i = 0; i < answers.size(); ++i) goes_on &= Take(sent_[i], answers[i]);
  sent_ = goes_on ? Plan() : std::vector<Step>();
  return sent_;
}

bool LockOrder::Take(const Step& step, const Answer& answer) {
  const bool is_done = answer.result == Answer::kDone;
  const bool is_refused = answer.result == Answer::kRefused;
  if (step.kind == Step::kYield) {
    tried_ = Tried::kYield;
    if (is_refused) return true;
    held_.erase(step.shard);
    may_hold_.erase(step.shard);
    return is_done;
  }
  if (is_done) {
    held_.insert(step.shard);
    may_hold_.insert(step.shard);
  }
  const bool may_yield = is_refused && tried_ == Tried::kNothing;
  tried_ = may_yield ? Tried::kLock : Tried::kNothing;
  return is_done || may_yield;
}

std::vector<Step> LockOrder::Plan() const {
  const auto missing =
      std::ranges::find_if(joined_, [this](ShardNumber shard) { return !held_.contains(shard); });
  if (missing == joined_.end()) return {};
  const auto above = may_hold_.upper_bound(*missing);
  Step lock{.kind = Step::kLock, .shard = *missing};
  if (above == may_hold_.end()) return {lock};
  if (tried_ != Tried::kLock) {
    lock.time = tried_ == Tried::kNothing ? absl::ZeroDuration() : kPatienceOutOfOrder;
    return {lock};
  }
  std::vector<Step> yields;
  for (auto shard = above; shard != may_hold_.end(); ++shard) {
    yields.push_back({.kind = Step::kYield, .shard = *shard});
  }
  return yields;
}

}  // namespace sextant::shard

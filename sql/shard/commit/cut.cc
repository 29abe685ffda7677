// See cut.h.
#include "sql/shard/commit/cut.h"

#include <algorithm>

#include "common/base/check.h"

namespace sextant::shard {

std::vector<Step> Cut::Next(const std::vector<Answer>& answers) {
  SEXTANT_CHECK(answers.size() == sent_.size()) << "a step has not one answer";
  SEXTANT_CHECK(lsns_.empty()) << "the cut is taken already";
  sent_ = Plan(answers);
  return sent_;
}

std::vector<Step> Cut::Plan(const std::vector<Answer>& answers) {
  if (sent_.empty()) return Pin();
  const bool are_done = std::ranges::all_of(
      answers, [](const Answer& answer) { return answer.result == Answer::kDone; });
  if (sent_[0].kind == Step::kPin) {
    pinned_ = answers;
    return are_done ? Confirm() : std::vector<Step>();
  }
  if (!are_done) return Pin();
  if (sent_[0].kind == Step::kConfirm) {
    if (!std::ranges::equal(answers, pinned_, {}, &Answer::lsn, &Answer::lsn)) return Pin();
    if (std::vector<Step> advances = Advance(answers); !advances.empty()) return advances;
  } else {
    for (size_t i = 0; i < sent_.size(); ++i) pinned_[sent_[i].shard.value()].lsn = answers[i].lsn;
  }
  for (const Answer& pinned : pinned_) lsns_.push_back(pinned.lsn);
  return {};
}

std::vector<Step> Cut::Pin() {
  if (++attempts_ > kMaxAttempts) return {};
  std::vector<Step> steps;
  for (const ShardNumber shard : NumbersOfShards(shards_)) {
    steps.push_back({.kind = Step::kPin, .shard = shard, .time = hold_});
  }
  hold_ = std::min(2 * hold_, kLongestHold);
  return steps;
}

std::vector<Step> Cut::Confirm() const {
  std::vector<Step> steps;
  for (const ShardNumber shard : NumbersOfShards(shards_)) {
    steps.push_back({.kind = Step::kConfirm, .shard = shard, .hold = pinned_[shard.value()].hold});
  }
  for (const ShardNumber shard : NumbersOfShards(shards_)) {
    const std::optional<Promise>& promise = pinned_[shard.value()].promise;
    if (promise.has_value() && promise->home.value() < shards_) {
      steps[promise->home.value()].others.push_back(shard);
    }
  }
  return steps;
}

// A commit takes effect when its home shows it. The shards that are still prepared must show it
// too. A home outside the cut is the new shard of a split: the outcome has the map that names it.
std::vector<Step> Cut::Advance(const std::vector<Answer>& confirmed) const {
  std::vector<Step> steps;
  for (const ShardNumber shard : NumbersOfShards(shards_)) {
    const std::optional<Promise>& promise = pinned_[shard.value()].promise;
    if (!promise.has_value()) continue;
    if (promise->home.value() >= shards_ ||
        IsDecided(confirmed[promise->home.value()].decisions, shard, promise->id)) {
      steps.push_back({.kind = Step::kAdvance, .shard = shard, .promise = *promise});
    }
  }
  return steps;
}

}  // namespace sextant::shard

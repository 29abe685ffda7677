// Coordinator commits one transaction on all its shards or on none. Core.
//
// The highest shard is the home. All others prepare, the home decides by committing, and the others
// apply. The coordinator stores nothing: a prepared shard that hears no more asks the home.
#pragma once

#include <set>
#include <vector>

#include "sql/shard/commit/step.h"

namespace sextant::shard {

class Coordinator final : public Rounds {
 public:
  // With several shards, the transaction has taken all their write locks. `writers` are those on
  // which it may have changed something.
  Coordinator(CommitId id, const std::set<ShardNumber>& shards,
              const std::set<ShardNumber>& writers);

  std::vector<Step> Next(const std::vector<Answer>& answers) override;

  // After the last round: kDone, kFailed or kUnknown.
  Answer::Result result() const { return result_; }

 private:
  enum class Phase { kStart, kCommitting, kPreparing, kDeciding, kOver };

  std::vector<Step> ToOthers(Step::Kind kind) const;
  std::vector<Step> Abort();

  const Promise promise_;
  const bool has_written_;
  std::vector<ShardNumber> others_;
  Phase phase_ = Phase::kStart;
  Answer::Result result_ = Answer::kFailed;
};

}  // namespace sextant::shard

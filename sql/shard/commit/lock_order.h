// LockOrder takes the write locks of one transaction without deadlocks. Core.
//
// Write locks are waited for in rising order only. A transaction that needs a lower one, which is
// taken, yields the higher ones and takes them again afterwards. Those shards then replay it.
#pragma once

#include <set>
#include <vector>

#include "absl/time/time.h"
#include "sql/shard/commit/step.h"

namespace sextant::shard {

class LockOrder final : public Rounds {
 public:
  // A transaction that cannot be replayed waits this long out of order, and then gives up.
  static constexpr absl::Duration kPatienceOutOfOrder = absl::Seconds(1);

  // The next rounds take the write lock of this shard.
  void Join(ShardNumber shard) { joined_.insert(shard); }
  // The same for a shard with a concurrent transaction, which may have taken the lock by itself.
  void JoinConcurrent(ShardNumber shard);

  // All are to be taken again, because the transaction has yielded them for a row lock.
  void NoteAllYielded() { held_ = may_hold_ = std::set<ShardNumber>(); }

  std::vector<Step> Next(const std::vector<Answer>& answers) override;

  const std::set<ShardNumber>& joined() const { return joined_; }
  // After the last round. False: the transaction must be rolled back.
  bool holds_all() const { return held_ == joined_; }

 private:
  bool Take(const Step& step, const Answer& answer);
  std::vector<Step> Plan() const;

  // What was tried for the lowest missing write lock.
  enum class Tried { kNothing, kLock, kYield };

  std::set<ShardNumber> joined_, held_;
  std::set<ShardNumber> may_hold_;  // includes held_
  Tried tried_ = Tried::kNothing;
  std::vector<Step> sent_;
};

}  // namespace sextant::shard

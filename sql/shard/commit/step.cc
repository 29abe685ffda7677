// See step.h.
#include "sql/shard/commit/step.h"

namespace sextant::shard {

// A transaction holds its home's write lock until it has decided. Whoever gets that write lock
// therefore knows that a missing decision will never come.
bool TakesWriteLock(Step::Kind kind) { return kind == Step::kLock || kind == Step::kAsk; }

bool AwaitsDurability(Step::Kind kind) {
  switch (kind) {
    case Step::kPrepare:
    case Step::kDecide:
    case Step::kAsk:
    case Step::kConfirm:
    case Step::kAdvance:
    case Step::kCommit:
      return true;
    default:
      return false;
  }
}

bool IsDecided(const Decisions& decisions, ShardNumber shard, CommitId id) {
  const auto found = decisions.find(shard);
  return found != decisions.end() && found->second == id;
}

}  // namespace sextant::shard

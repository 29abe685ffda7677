// Steps are what a router asks of a shard besides SQL: write locks, the parts of a commit across
// shards, and the parts of a cut. docs/design/shard-commits.md. Core.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/time/time.h"
#include "common/log/lsn.h"
#include "sql/shard/commit/shard_number.h"

namespace sextant::shard {

// Names one commit across shards. It is random, and never 0.
using CommitId = int64_t;
// What a home has stored: for each other shard, the last commit that it decided for it.
using Decisions = std::map<ShardNumber, CommitId>;

// A commit that a shard has promised to apply if its home decides so.
struct Promise {
  CommitId id = 0;
  ShardNumber home = {};
};

struct Step {
  // The numbers are sent.
  enum Kind : uint8_t {
    kLock = 0,       // takes the write lock, and replays the transaction if it is behind
    kYield = 1,      // gives the write lock back; refused if the transaction cannot be replayed
    kPrepare = 2,    // stores the transaction's changes without applying them
    kDecide = 3,     // commits at the home, with a decision for each of `others`
    kApply = 4,      // applies the prepared changes
    kDiscard = 5,    // drops them
    kAsk = 6,        // reads the home's decisions
    kPin = 7,        // begins a transaction at the shown LSN, which stays shown for `time`
    kConfirm = 8,    // tells the shown LSN and the snapshot's decisions, and ends the hold
    kAdvance = 9,    // moves the snapshot from a prepare to its outcome
    kCommit = 10,    // SQL's COMMIT
    kRollback = 11,  // SQL's ROLLBACK
    kAwait = 12,     // after kYield: waits for the row locks that the last statement did not get
  };

  Kind kind = kLock;
  ShardNumber shard = {};
  Promise promise = {};
  std::vector<ShardNumber> others = {};
  // kLock is refused after this time.
  absl::Duration time = absl::InfiniteDuration();
  uint64_t hold = 0;  // for kConfirm, from the answer to kPin
};

struct Answer {
  enum Result : uint8_t {
    kDone,
    kRefused,  // nothing has changed, and the transaction goes on
    kFailed,   // the shard's transaction will never commit
    kUnknown,  // it may have committed
  };

  Result result = kDone;
  Lsn lsn = {};
  std::optional<Promise> promise = {};  // of kPin: the commit at `lsn` is this prepare
  uint64_t hold = 0;
  Decisions decisions = {};
};

// Whether the step runs only under the shard's write lock, and takes it if necessary.
bool TakesWriteLock(Step::Kind kind);
// Whether its answer waits until what it read or wrote is durable and shown.
bool AwaitsDurability(Step::Kind kind);
bool IsDecided(const Decisions& decisions, ShardNumber shard, CommitId id);

// A protocol that runs in rounds. The steps of a round name different shards, and may run at once.
class Rounds {
 public:
  virtual ~Rounds() = default;
  // Takes the answers to the last round in the order of its steps; none at first. An empty result
  // is the end.
  virtual std::vector<Step> Next(const std::vector<Answer>& answers) = 0;
};

}  // namespace sextant::shard

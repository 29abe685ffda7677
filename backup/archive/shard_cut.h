// Finds the newest commits of all shards that together have only whole transactions. Core.
//
// It needs no clock: each shard counts its commits with each other shard
// (sql/shard/commit_counts.h), and of two shards that disagree, the one with the higher count goes
// back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "common/log/lsn.h"

namespace sextant::backup {

// By the number of the other shard. What is missing at the end is 0.
using CommitCounts = std::vector<int64_t>;

// The counts of one shard over a stretch of its log. It remembers a bounded number of changes.
class CountHistory {
 public:
  static constexpr size_t kUsualChanges = 1 << 19;

  explicit CountHistory(size_t most_changes = kUsualChanges) : most_changes_(most_changes) {}

  // The first call begins the stretch. Later ones name every commit that changes a count, and the
  // last commit.
  void Add(Lsn lsn, const CommitCounts& counts);
  // Moves the end before the last commit that changed a count. False: the stretch does not reach
  // that commit, and the end is now before the stretch.
  bool GoBack();

  // The counts are those of the newest commit at or below it.
  Lsn end() const { return end_; }
  int64_t CountWith(size_t other) const { return other < counts_.size() ? counts_[other] : 0; }

 private:
  struct Change {
    Lsn lsn;
    size_t other = 0;
    int64_t before = 0;
  };

  size_t most_changes_;
  std::optional<Lsn> begin_;  // all changes above it are known
  Lsn end_;
  CommitCounts counts_;
  std::deque<Change> changes_;
};

// The shards that exist at the end of shard 0.
size_t CountShards(const CountHistory& first);

// Moves the ends back until they are a cut of the shards that exist then. Otherwise it returns a
// shard whose history is too short: replace it by one that leads to its end, and call again.
std::optional<size_t> GoBackToCut(std::vector<CountHistory>* shards);

}  // namespace sextant::backup

// Cut finds one LSN for each shard, such that together they are the database at one moment. Core.
//
// It asks every shard twice for the LSN that it shows. If none has moved, all were shown at once.
// Between the questions a shard holds its LSN back. That lets the cut succeed under load, and
// safety does not depend on it.
#pragma once

#include <cstddef>
#include <vector>

#include "absl/time/time.h"
#include "sql/shard/commit/step.h"

namespace sextant::shard {

class Cut final : public Rounds {
 public:
  // Each attempt doubles the hold, so that distant or busy routers succeed too.
  static constexpr absl::Duration kFirstHold = absl::Milliseconds(2);
  static constexpr absl::Duration kLongestHold = absl::Milliseconds(256);
  static constexpr int kMaxAttempts = 30;

  explicit Cut(size_t shards) : shards_(shards) {}

  std::vector<Step> Next(const std::vector<Answer>& answers) override;

  // After the last round, by shard. Each shard's transaction reads at its LSN. Empty: no cut.
  const std::vector<Lsn>& lsns() const { return lsns_; }

 private:
  std::vector<Step> Pin();
  std::vector<Step> Confirm() const;
  std::vector<Step> Advance(const std::vector<Answer>& confirmed) const;
  std::vector<Step> Plan(const std::vector<Answer>& answers);

  const size_t shards_;
  int attempts_ = 0;
  absl::Duration hold_ = kFirstHold;
  std::vector<Step> sent_;
  std::vector<Answer> pinned_;
  std::vector<Lsn> lsns_;
};

}  // namespace sextant::shard

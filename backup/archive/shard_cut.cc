// See shard_cut.h.
#include "backup/archive/shard_cut.h"

#include <algorithm>

#include "common/base/check.h"

namespace sextant::backup {
namespace {

// Shard 0 comes first. Once it agrees with all others, none of them is before its own split, where
// it has the counts of the shard that it was copied from.
std::optional<size_t> FindShardAhead(const std::vector<CountHistory>& shards) {
  const size_t count = std::min(shards.size(), CountShards(shards.front()));
  for (size_t a = 0; a < count; ++a) {
    for (size_t b = a + 1; b < count; ++b) {
      const int64_t of_a = shards[a].CountWith(b);
      const int64_t of_b = shards[b].CountWith(a);
      if (of_a != of_b) return of_a > of_b ? a : b;
    }
  }
  return std::nullopt;
}

}  // namespace

void CountHistory::Add(Lsn lsn, const CommitCounts& counts) {
  SEXTANT_CHECK(lsn >= end_) << "LSN " << lsn << " follows LSN " << end_;
  if (!begin_.has_value()) {
    begin_ = lsn;
    counts_ = counts;
  }
  end_ = lsn;
  counts_.resize(std::max(counts_.size(), counts.size()));
  for (size_t other = 0; other < counts_.size(); ++other) {
    const int64_t count = other < counts.size() ? counts[other] : 0;
    if (count != counts_[other]) changes_.push_back({lsn, other, counts_[other]});
    counts_[other] = count;
  }
  if (changes_.size() > most_changes_) begin_ = changes_.front().lsn;
  while (!changes_.empty() && changes_.front().lsn == begin_) changes_.pop_front();
}

bool CountHistory::GoBack() {
  const bool is_known = !changes_.empty();
  const Lsn commit = is_known ? changes_.back().lsn : begin_.value_or(Lsn());
  SEXTANT_CHECK(commit != Lsn()) << "a shard has counts before its first commit";
  end_ = Lsn(commit.value() - 1);
  for (; !changes_.empty() && changes_.back().lsn == commit; changes_.pop_back()) {
    counts_[changes_.back().other] = changes_.back().before;
  }
  return is_known;
}

size_t CountShards(const CountHistory& first) {
  size_t count = 1;
  while (first.CountWith(count) > 0) ++count;
  return count;
}

std::optional<size_t> GoBackToCut(std::vector<CountHistory>* shards) {
  while (const std::optional<size_t> ahead = FindShardAhead(*shards)) {
    if (!(*shards)[*ahead].GoBack()) return ahead;
  }
  return std::nullopt;
}

}  // namespace sextant::backup

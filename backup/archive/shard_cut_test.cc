// Cuts from counts, against a search through all cuts; and the marks of shards.
#include "backup/archive/shard_cut.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "backup/archive/setting.h"
#include "backup/archive/shard_mark.h"
#include "common/base/prng.h"

namespace sextant::backup {
namespace {

// The logs of shards that commit and split at random. Commit i of a log has the LSN i + 1.
class ShardLogs {
 public:
  explicit ShardLogs(Prng* prng) {
    for (int step = 0; step < 40; ++step) {
      std::vector<size_t> shards;
      for (size_t shard = 0; shard < logs_.size(); ++shard) {
        if (prng->OneIn(2)) shards.push_back(shard);
      }
      if (logs_.size() < 4 && prng->OneIn(8)) {
        Split(prng->Below(logs_.size()));
      } else if (!shards.empty()) {
        Commit(shards, /*level=*/0);
      }
    }
  }

  size_t shards() const { return logs_.size(); }
  size_t commits(size_t shard) const { return logs_[shard].size(); }
  // Of the commits `first` through `last`.
  CountHistory History(size_t shard, size_t first, size_t last, size_t most_changes) const {
    CountHistory history(most_changes);
    for (size_t lsn = first; lsn <= last; ++lsn) history.Add(Lsn(lsn), logs_[shard][lsn - 1]);
    return history;
  }
  // Drops each transaction that one of its shards lacks, with all that follows it.
  std::vector<size_t> WholeCutBelow(std::vector<size_t> ends) const {
    const auto has = [&ends](const auto& part) { return part.second <= ends[part.first]; };
    for (const std::map<size_t, size_t>& parts : transactions_) {
      if (std::ranges::all_of(parts, has)) continue;
      for (const auto& [shard, lsn] : parts) ends[shard] = std::min(ends[shard], lsn - 1);
    }
    // A shard that has only its first commit is a copy, and no shard yet.
    while (ends.size() > 1 && ends.back() == 1) ends.pop_back();
    return ends;
  }

 private:
  void Split(size_t source) {
    logs_.push_back({logs_[source].back()});
    std::vector<size_t> all;
    int64_t highest = 0;
    for (size_t shard = 0; shard < logs_.size(); ++shard) {
      all.push_back(shard);
      highest = std::max(highest, std::ranges::max(logs_[shard].back()));
    }
    Commit(all, highest + 1);
  }
  void Commit(const std::vector<size_t>& shards, int64_t level) {
    std::map<size_t, size_t>& parts = transactions_.emplace_back();
    for (const size_t shard : shards) {
      CommitCounts counts = logs_[shard].back();
      if (level > 0) counts.assign(logs_.size(), level);
      for (const size_t other : shards) {
        if ((shard == shards.back()) != (other == shards.back())) ++counts[other];
      }
      logs_[shard].push_back(counts);
      parts[shard] = logs_[shard].size();
    }
  }

  std::vector<std::vector<CommitCounts>> logs_ = {{CommitCounts{0}}};
  std::vector<std::map<size_t, size_t>> transactions_;  // the LSN on each of its shards
};

TEST(ShardCutTest, FindsTheNewestCutWithWholeTransactionsBelowAnyEnds) {
  int too_short = 0;
  for (uint64_t seed = 1; seed <= 3000; ++seed) {
    Prng prng(seed);
    const ShardLogs logs(&prng);
    const auto history_to = [&](size_t shard, size_t end) {
      return logs.History(shard, 1 + prng.Below(end), end, /*most_changes=*/1 + prng.Below(30));
    };
    std::vector<size_t> ends;
    std::vector<CountHistory> histories;
    for (size_t shard = 0; shard < logs.shards(); ++shard) {
      ends.push_back(logs.commits(shard) - prng.Below(1 + prng.Below(logs.commits(shard))));
      histories.push_back(history_to(shard, ends.back()));
    }
    for (; const std::optional<size_t> shard = GoBackToCut(&histories); ++too_short) {
      ASSERT_GT(histories[*shard].end(), Lsn()) << "seed " << seed;
      histories[*shard] = history_to(*shard, histories[*shard].end().value());
    }
    std::vector<size_t> found(CountShards(histories[0]));
    for (size_t shard = 0; shard < found.size(); ++shard) {
      found[shard] = histories[shard].end().value();
    }
    ASSERT_EQ(found, logs.WholeCutBelow(ends)) << "seed " << seed;
  }
  EXPECT_GT(too_short, 100);
}

TEST(ShardMarkTest, SurvivesItsNameAndTheSettingsPage) {
  const ShardMark mark{.number = 12, .first = VolumeId(0xf057231e3d4ceedf), .split_after = Lsn(9)};
  EXPECT_EQ(ParseShardMark(NameOf(mark)), mark);
  EXPECT_EQ(ParseShardMark(NameOf(mark) + ".partial"), std::nullopt);
  const ArchiveSetting setting{.to = "/mnt/archive", .keep = absl::Hours(1), .shard = mark};
  const Lineage lineage{.timelines = std::vector<TimelineId>(200, TimelineId::FromValue(5))};
  EXPECT_EQ(*DecodeSetting(VolumeId(3), *EncodeSetting(VolumeId(3), setting, 512, lineage)),
            setting);
}

TEST(ShardMarkTest, AShardRulesOutNoTimeBeforeItsSplit) {
  const std::vector<Window> database = {{.first_us = 10, .last_us = 50}};
  const std::vector<Window> shard = {{.first = Lsn(9), .first_us = 20, .last_us = 30},
                                     {.first = Lsn(90), .first_us = 40, .last_us = 60}};
  const auto times = [&](Lsn split_after) {
    std::vector<int64_t> all;
    for (const Window& window : WindowsWithShard(database, {.split_after = split_after}, shard)) {
      all.insert(all.end(), {window.first_us, window.last_us});
    }
    return all;
  };
  EXPECT_EQ(times(Lsn(9)), (std::vector<int64_t>{10, 30, 40, 50}));
  EXPECT_EQ(times(Lsn(5)), (std::vector<int64_t>{20, 30, 40, 50}));
}

}  // namespace
}  // namespace sextant::backup

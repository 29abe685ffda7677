// CountReader follows the replay of a shard's archive, and notes how its counts of commits with
// other shards change (backup/archive/shard_cut.h).
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/archive/shard_cut.h"
#include "backup/restore/replay.h"
#include "sql/changes/btree.h"

namespace sextant::backup {

// Both outlive it.
class CountReader final : private changes::PageView {
 public:
  CountReader(const Replay* replay, CountHistory* history) : replay_(*replay), history_(*history) {}

  // From the replay's watch.
  void Before(const LoggedCommit& commit);
  // After the replay. DATA_LOSS: the counts could not be read at some commit.
  absl::Status Finish();

 private:
  absl::StatusOr<changes::PageBytes> Read(PageNo page) override;
  absl::Status ReadCounts();

  const Replay& replay_;
  CountHistory& history_;
  absl::Status status_;
  bool may_have_changed_ = true;
  std::set<PageNo> pages_;  // that the counts were read from
  CommitCounts counts_;
  std::optional<uint32_t> schema_version_;
  changes::PageNumber root_ = 0;  // of the table, in that version; 0: there is none
};

}  // namespace sextant::backup

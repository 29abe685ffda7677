// RecoveryWal: the WAL files of a restored server, which end exactly at the restore's target.
//
// The server gets no recovery target, because PostgreSQL fails to reach a time after its last
// commit. It replays all listed files, and fails if one is missing.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "postgres/core/wal_decoder.h"
#include "postgres/data_folder.h"
#include "postgres/periods.h"

namespace sextant::postgres {

class RecoveryWal {
 public:
  // Both must outlive it. Until Finish, nobody else adds a file to the folder.
  RecoveryWal(DataFolder* folder, const RestorePlan* plan);

  // Of the next byte that it takes.
  WalLsn next() const { return next_; }
  bool has_reached_target() const { return has_reached_target_; }
  // Of the last record that is restored.
  WalLsn end() const { return end_; }
  absl::Time last_commit() const { return last_commit_.value_or(plan_.backup.time); }

  // Returns whether it wants more. DATA_LOSS: PostgreSQL could not replay this.
  absl::StatusOr<bool> Add(WalLsn lsn, std::string_view bytes);
  // Cuts the WAL after the last record, and adds the history files and the list.
  absl::Status Finish(const Generation& generation, Timeline new_timeline);

 private:
  std::string SegmentPath(WalLsn lsn) const;
  absl::Status Write(std::string_view bytes);
  // Returns whether later records may be restored too.
  bool Take(const WalRecord& record);

  DataFolder* const folder_;
  const RestorePlan& plan_;
  const uint64_t segment_bytes_;
  const WalLsn first_;
  WalLsn next_;
  WalDecoder decoder_;
  WalLsn end_ = 0;
  std::optional<absl::Time> last_commit_;
  bool has_reached_target_ = false;
  absl::Status obstacle_;
};

}  // namespace sextant::postgres

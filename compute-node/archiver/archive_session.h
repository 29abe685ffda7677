// ArchiveSession: the archive of a volume to one target, for as long as one writer keeps it.
//
// It continues its own history in the archive, if the volume still holds the log from there.
// Otherwise, and whenever the target has lost what the newest commit needs, it takes a snapshot.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "backup/archive/setting.h"
#include "backup/restore/replay.h"
#include "backup/store/archive.h"
#include "common/base/backoff.h"
#include "common/base/instant.h"
#include "compute-node/archiver/log_shipper.h"
#include "compute-node/archiver/restore_check.h"
#include "compute-node/archiver/setting_keeper.h"
#include "compute-node/archiver/target_watch.h"
#include "compute-node/archiver/task_thread.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::backup {

struct ArchiverOptions {
  std::function<absl::StatusOr<std::shared_ptr<Target>>(const std::string&)> open_target =
      OpenTarget;
  // Log waits at most so long for more.
  absl::Duration interval = absl::Seconds(2);
  // Between checks of the target (target_watch.h).
  absl::Duration check_interval = absl::Seconds(5);
  std::string database = {};  // its name, which the archive records unless it is empty
};

struct ArchiveProgress {
  // The newest commit that can be restored from the objects that were listed at `listed_at` or put
  // since. 0: none can, or the target cannot be seen now.
  Lsn lsn;
  std::optional<Instant> listed_at;
  std::string timeline;  // empty: this writer has not begun one
  std::string doing;     // besides the log: "takes a snapshot, 41 %"; empty: nothing
  std::string trouble;   // of that, when it was tried last; empty: none
  std::string loss;      // what was last found missing; empty: nothing
  bool is_refused = false;
  bool is_target_silent = false;  // a check is overdue
};

// Thread-safety: progress() from any thread; the rest by one.
class ArchiveSession {
 public:
  // `goes_on`: thread-safe; after an error it has to end.
  ArchiveSession(compute::WriterVolume* volume, SettingKeeper* keeper, ArchiveSetting setting,
                 ArchiverOptions options, std::function<absl::Status()> goes_on);

  // Archives what is due, and lets the rest of the work go on. After an error it pauses, and
  // returns that error meanwhile.
  absl::Status Step();
  // Archives all that is durable now.
  absl::Status Flush();
  // True once after a Step that the next one should follow without a pause.
  bool TakeBacklog() { return shipper_ != nullptr && shipper_->TakeBacklog(); }
  // The key file holds another key than the one in use.
  bool has_stale_key() const { return has_stale_key_; }
  ArchiveProgress progress() const;

 private:
  absl::Status Open();
  absl::Status Ship();
  absl::Status Mark(const std::string& name, std::string_view content);
  absl::Status Begin();
  absl::Status Assess();
  void NoteLoss(const std::string& what);
  void Publish();
  void ContinueMaintenance(const absl::Status& trouble);
  void EndTask(const absl::Status& result);
  int64_t HorizonUs() const;
  absl::Status StartSnapshot();
  absl::Status Verify(const SnapshotId& id, const Pace& pace);
  Pace Tell(const std::string& what, uint64_t of);
  void Say(std::string doing);

  compute::WriterVolume& volume_;
  SettingKeeper& keeper_;
  const ArchiveSetting setting_;
  const ArchiverOptions options_;
  const std::function<absl::Status()> goes_on_;
  // What an earlier writer had not archived yet lies above it.
  std::unique_ptr<compute::ReadView> hold_;
  std::shared_ptr<PinnedTarget> target_;
  std::unique_ptr<Archive> archive_;
  std::unique_ptr<TargetWatch> watch_;
  std::unique_ptr<RestoreCheck> check_;
  std::unique_ptr<LogShipper> shipper_;
  bool has_stale_key_ = false;
  bool is_log_gone_ = false;
  absl::Status shipped_;  // how the last Ship ended
  Instant next_ship_;
  Backoff ship_backoff_;

  // What the last Assess found. `is_whole_`: a snapshot and the log lead to the shipper's point.
  std::optional<Restorable> restorable_;
  bool is_whole_ = false;
  Instant assessed_at_;  // the listing that it rests on
  bool is_assessment_valid_ = false;
  std::atomic<bool> is_assessment_due_{true};

  std::atomic<bool> needs_snapshot_{false};
  bool is_log_held_ = false;  // while a snapshot is needed (starting_point.h)
  bool is_pruning_ = false;
  Instant next_check_;
  std::optional<Instant> tidied_at_;
  absl::Status task_result_;
  Backoff task_backoff_;
  mutable std::mutex mutex_;  // of the next two
  ArchiveProgress progress_;
  Instant overdue_at_;
  TaskThread tasks_;  // last: it uses the others
};

}  // namespace sextant::backup

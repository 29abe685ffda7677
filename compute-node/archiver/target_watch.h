// TargetWatch: lists the target regularly, and decides whether this writer may write to it.
//
// The writer may if the target is the storage that the archive was begun on, or holds the archive,
// and if its timeline is the current one there or may become it (backup/archive/admission.h).
#pragma once

#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "backup/archive/admission.h"
#include "backup/store/archive.h"
#include "backup/store/pinned_target.h"
#include "common/base/instant.h"
#include "compute-node/archiver/setting_keeper.h"
#include "compute-node/archiver/task_thread.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::backup {

// Waits until the storage nodes confirm that no other writer has taken over.
absl::Status ConfirmWriter(compute::WriterVolume* volume);

// FAILED_PRECONDITION: why the writer does not archive, and what the operator can do.
absl::Status Refusal(Admission admission, const ArchiveSetting& setting);

// One thread.
class TargetWatch {
 public:
  // All pointers outlive it. It lists the history files once per `interval`, and all objects once
  // per `interval` for each 1,000 of them, which is what one S3 request returns.
  TargetWatch(compute::WriterVolume* volume, SettingKeeper* keeper, PinnedTarget* target,
              Archive* archive, ArchiveSetting setting, absl::Duration interval)
      : volume_(*volume),
        keeper_(*keeper),
        target_(*target),
        archive_(*archive),
        setting_(std::move(setting)),
        interval_(interval),
        has_begun_(keeper->lineage().place != 0) {}

  // Waits for the target only while the verdict is not OK. True: all objects were listed again.
  bool Step();
  // For a caller that has met an error.
  void CheckSoon() { next_check_ = next_listing_ = Instant(); }

  // OK: the writer may write.
  const absl::Status& verdict() const { return verdict_; }
  // It may delete, even if there was no room for its history file.
  bool is_admitted() const { return is_admitted_; }
  bool is_refused() const { return is_refused_; }
  // The archive was gone when this watch first saw the target.
  bool was_emptied() const { return was_emptied_; }
  // When the last listing of all objects began.
  Instant listed_at() const { return listed_at_; }
  // If no check has ended by then, the target does not answer.
  Instant overdue_at() const { return overdue_at_; }

 private:
  absl::Status CheckFirstShardIsThere();
  absl::Status Survey(uint64_t expected);
  bool Review(absl::Status surveyed);
  absl::Status Decide();
  absl::Status Join(const ArchiveCatalog& all, History history);
  History OwnHistory(const ArchiveCatalog& all) const;

  compute::WriterVolume& volume_;
  SettingKeeper& keeper_;
  PinnedTarget& target_;
  Archive& archive_;
  const ArchiveSetting setting_;
  const absl::Duration interval_;
  const bool has_begun_;  // an earlier writer or session has archived to this target
  absl::Status verdict_ = absl::CancelledError("the target has not been listed yet");
  bool is_admitted_ = false;
  bool is_refused_ = false;
  bool has_joined_ = false;
  bool was_emptied_ = false;
  Instant next_check_, next_listing_, began_at_, listed_at_, overdue_at_;
  // Survey's, while it runs.
  bool is_full_ = true;
  uint64_t place_ = 0;
  std::optional<History> current_;
  TaskThread surveys_;  // last: it uses the others
};

}  // namespace sextant::backup

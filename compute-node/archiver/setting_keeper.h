// SettingKeeper: the writer's side of the page that holds the archive setting.
//
// It reads the setting, suspends it in a copy of the cluster, and commits the lineage.
//
// The next writer takes three unknown copies among the directories of group 0 for a copy of the
// cluster. Moves must neither bring these together nor hide them, so each waits for the lineage.
#pragma once

#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/archive/setting.h"
#include "common/base/instant.h"
#include "common/volume/descriptor.h"
#include "compute-node/volume/write_lock.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::backup {

// Thread-safety: Read from any thread; the rest by one. The volume is open.
class SettingKeeper {
 public:
  // Volume and write lock outlive it.
  SettingKeeper(compute::WriterVolume* volume, compute::WriteLock* write_lock);

  absl::StatusOr<std::optional<ArchiveSetting>> Read() const;
  // As Read, and brings the page up to date. CANCELLED: too few storage nodes have answered yet to
  // tell whether the cluster is a copy.
  absl::StatusOr<std::optional<ArchiveSetting>> Poll();

  // --- after a Poll that succeeded
  TimelineId timeline() const { return timeline_; }
  const std::vector<volume::Truncation>& truncations() const { return truncations_; }
  const Lineage& lineage() const { return lineage_; }
  // No archive has begun with this setting, and it is still the last commit.
  bool is_unused() const { return lineage_.place == 0 && volume_.vdl() == polled_lsn_; }
  // Commits that this writer archives on its timeline, in the target at `place`.
  absl::Status Record(uint64_t place);

 private:
  absl::StatusOr<compute::PageRef> PageAt(Lsn read_point) const;
  absl::Status Load(const page::PageImage& page);
  absl::StatusOr<std::string> Updated(const page::PageImage& page);
  absl::Status Store();

  compute::WriterVolume& volume_;
  compute::WriteLock& write_lock_;
  bool is_loaded_ = false;
  std::optional<Instant> answers_due_;
  TimelineId timeline_;
  std::vector<volume::Truncation> truncations_;
  // What the page should hold. A stored setting may lack it.
  Lineage lineage_;
  std::optional<ArchiveSetting> setting_;  // as last seen
  Lsn polled_lsn_;                         // of the page
  Lsn suspend_through_;                    // a setting up to this LSN is the original's
  bool is_stored_ = true;                  // the last change of the page is known to be durable
};

}  // namespace sextant::backup

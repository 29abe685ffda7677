// BranchCopier: the writer of a branch appends the pages that it still inherits, and then lets go
// of the parent. docs/design/archive.md, "Branches".
//
// It stores no position. A new writer lists the volume from the start, and skips what is written.
//
// Thread-safety: progress() from any thread. The copier has a thread of its own.
#pragma once

#include <deque>
#include <mutex>
#include <optional>

#include "absl/status/statusor.h"
#include "common/run/periodic_task.h"
#include "compute-node/volume/write_lock.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::compute {

class BranchCopier {
 public:
  struct Progress {
    bool is_known = false;          // The writer has looked at the mark.
    std::optional<Lsn> copied_lsn;  // It is set once the end of the copy is durable.
    uint64_t copied_bytes = 0;
    uint64_t total_bytes = 0;  // 0: not known
    absl::Status trouble;      // DATA_LOSS: the parent is lost
  };

  // All outlive it, and `volume` is shut down first. `pages` is the same volume, which the
  // simulator observes.
  BranchCopier(WriterVolume* volume, PageVolume* pages, WriteLock* write_lock,
               ParentVolume* parent);

  // Call it after the volume has been shut down.
  void Stop() { task_.Stop(); }
  Progress progress() const;

 private:
  // Each returns the pause before the next step.
  absl::Duration Step();
  absl::StatusOr<absl::Duration> Copy();
  absl::Duration ReleaseParent(Lsn copied_lsn);

  void Publish();
  absl::Status FillQueue();
  absl::Status MakeRoom();
  absl::StatusOr<Lsn> AppendFromQueue();
  absl::StatusOr<PageNo> EndOfUsedPages(absl::Duration timeout);

  WriterVolume& volume_;
  PageVolume& pages_;
  WriteLock& write_lock_;
  ParentVolume& parent_;

  // Only the thread uses these.
  Progress now_;
  PageNo next_;  // The pages before it are written or queued.
  std::deque<PageWrite> queue_;
  Lsn parent_vdl_;
  Lsn own_commit_;
  Instant busy_until_ = Instant::Min();  // Until then others count as committing.
  Instant release_by_ = Instant::Max();

  mutable std::mutex mutex_;  // of published_
  Progress published_;
  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace sextant::compute

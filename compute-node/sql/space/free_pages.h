// Gives back the disk space of the pages that a database no longer uses.
//
// SQLite leaves the old content on a page that it frees or cuts off, and segments keep it. The
// writer erases such pages with the record that frees a page. They then contain zeros, which take a
// few bytes in a segment's tables. The writer finds and reads them without the write lock, and
// holds the lock only to append a few at a time.
//
// Thread-safety: FreePages by one thread at a time. The eraser has a thread of its own.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "common/run/periodic_task.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/sql/space/free_list.h"
#include "compute-node/sql/space/truncation_note.h"
#include "compute-node/volume/write_lock.h"

namespace sextant::sql {

// The pages that were written above an LSN, durable or not. Empty: they are no longer known.
using ChangedPages = std::function<std::optional<std::vector<PageNo>>(Lsn after)>;

class FreePages {
 public:
  struct Policy {
    Lsn settled;         // what was freed later is left alone, because it may be reused soon
    uint64_t min_bytes;  // so much must have been freed for a walk of the free list
    // A large commit may fill free pages or exchange them, without a change of their number. When
    // this count rises, no free page is known to be erased any more.
    uint64_t large_commits = 0;
  };
  enum class Found { kNothing, kNothingYet, kPages };

  // `volume` outlives it.
  FreePages(compute::PageVolume* volume, ChangedPages changed_pages);

  // Does a limited part of the search, without the write lock.
  absl::StatusOr<Found> Find(const Policy& policy);
  // Erases the pages that were just found, as far as they are still free. The caller holds the
  // write lock. It waits for no page.
  absl::Status Erase();

 private:
  struct Head;
  // The erasure of a range behind the database.
  struct Sweep {
    TruncationNote note;
    PageNo next;
    bool is_at_notes = false;  // which go last
  };
  // A walk of the free list.
  struct Pass {
    Lsn settled;
    uint64_t unsettled_pages = 0;
  };

  // Moves all that is known to the newest state.
  absl::StatusOr<Head> CatchUp(absl::Duration patience);
  // Each fills `queue_`, or not yet. False: there is nothing to do.
  absl::StatusOr<bool> AdvanceSweep(const Head& head, const Policy& policy);
  absl::StatusOr<bool> AdvancePass(const Head& head, const Policy& policy);
  bool BeginPassIfDue(const Head& head, const Policy& policy);
  // Queues the pages if a sample of them is not erased yet.
  absl::Status Probe(const Head& head, const std::vector<PageNo>& pages);
  absl::StatusOr<std::vector<compute::PageWrite>> ReadErasable(const Head& head,
                                                               const std::vector<PageNo>& pages);
  bool IsErasable(const Head& head, PageNo page, const page::PageImage& image) const;

  compute::PageVolume& volume_;
  const ChangedPages changed_pages_;

  Lsn position_;              // at which the cursor and the batch are valid
  std::deque<PageNo> queue_;  // of the sweep if there is one, else of the cursor's trunk
  std::vector<compute::PageWrite> batch_;  // from the front of the queue

  std::optional<Sweep> sweep_;
  std::optional<Lsn> without_note_;  // a version of page one that has no note behind it

  TrunkCursor cursor_;
  std::optional<Pass> pass_;
  std::optional<Lsn> pass_due_;  // the next pass begins when this LSN is settled
  uint64_t erased_pages_ = 0;    // at most so many free pages need no further pass
  Lsn erased_through_;           // the leaves of trunks that are not newer are erased
  uint64_t large_commits_ = 0;   // These two have been reset after so many.
};

class FreePageEraser {
 public:
  // Both outlive it.
  FreePageEraser(compute::PageVolume* volume, compute::WriteLock* write_lock,
                 ChangedPages changed_pages);

 private:
  // Returns the pause before the next step.
  absl::Duration Step();
  FreePages::Policy ChoosePolicy();

  compute::PageVolume& volume_;
  compute::WriteLock& write_lock_;
  FreePages pages_;
  Lsn settled_, settling_;  // the head at the last two samples
  Instant next_sample_ = Instant::Min();
  Lsn erased_at_;           // the head after the last erasure
  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace sextant::sql

// FreePages: gives the room of pages back that a database does not use any more.
//
// SQLite leaves on a freed page what lay there, and segments keep it. While their disks are short
// of room such pages are overwritten with zeros, of which a segment's tables keep a few bytes a
// page. Only then: it costs as much redo as writing them did. SQLite never looks at what a free
// page holds (https://www.sqlite.org/fileformat2.html, section 1.5), nor at pages that VACUUM cut
// off. What else lies behind the end of a database is somebody else's.
//
// Thread-safety: FreePages by one thread at a time. The eraser has a thread of its own.
#pragma once

#include <set>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "common/run/periodic_task.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/volume/write_lock.h"

namespace sextant::sql {

class FreePages {
 public:
  // `volume` outlives it.
  explicit FreePages(compute::PageVolume* volume) : volume_(*volume) {}

  // Learns how long the database is. Pages that it loses between two looks are free.
  absl::Status Look();
  // Overwrites some that still hold something, in one mini-transaction; the caller holds the write
  // ticket. False: there are none.
  absl::StatusOr<bool> Erase();

 private:
  absl::Status LookAt(const page::PageImage& page_one);
  absl::StatusOr<std::vector<PageNo>> Find(const compute::ReadView& head);
  bool IsFree(PageNo page, const page::PageImage& image) const;

  compute::PageVolume& volume_;
  uint64_t database_pages_ = 0, free_pages_ = 0, first_free_ = 0;  // when it looked last
  // Free, and known to hold nothing.
  std::set<PageNo> erased_;
  // Cut off the database, [database_pages_, cut_end_): what was written there later is not ours.
  uint64_t cut_end_ = 0;
  Lsn cut_at_;
};

class FreePageEraser {
 public:
  // Both outlive it.
  FreePageEraser(compute::PageVolume* volume, compute::WriteLock* write_lock);

 private:
  // Until when there is nothing to do.
  absl::Duration Step();

  compute::PageVolume& volume_;
  compute::WriteLock& write_lock_;
  FreePages pages_;
  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace sextant::sql

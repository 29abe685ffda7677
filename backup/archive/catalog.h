// ArchiveCatalog: what an archive holds, by the names of its objects, and what can be made of it.
// Core.
//
// A list may be old, and two writers may have archived the same log: chunks may overlap, which is
// harmless, for what is durable never changes. Chains, windows and routes assume one history, so
// they take a catalog that OnTimeline (timeline.h) has filtered.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backup/archive/object_names.h"
#include "backup/archive/restore_point.h"

namespace sextant::backup {

struct Snapshot {
  SnapshotId id;
  bool is_whole = false;
  bool is_verified = false;
  bool is_damaged = false;
  std::vector<StoredObject> objects;  // all of its folder

  bool is_usable() const { return is_whole && !is_damaged; }
  uint64_t bytes() const;
};

struct HalfWritten {
  std::string name;
  VolumeEpoch epoch;
};

struct ArchiveCatalog {
  std::vector<LogChunk> log;        // ascending by `after`
  std::vector<LogChunk> damaged;    // log that was found to be
  std::vector<Snapshot> snapshots;  // ascending by LSN
  std::vector<HalfWritten> halves;
  std::vector<HistoryId> histories;  // ascending
  std::vector<StepNote> steps;       // in the order of the log

  uint64_t bytes() const;
};
// Names that are none of ours are left out.
ArchiveCatalog MakeCatalog(const std::vector<StoredObject>& objects);

// The log from one commit on, as far as it goes without a gap.
struct Chain {
  std::vector<LogChunk> chunks;  // may overlap
  Lsn reach;                     // the last commit
  int64_t time_us = 0;           // what was durable by then lies at or below it
  int64_t set_back_us = 0;       // the time that the clock was last set back to; 0: it never was
};
Chain ChainFrom(const ArchiveCatalog& catalog, const SnapshotId& snapshot);

// Every commit from the first to the last can be restored.
struct Window {
  Lsn first, last;
  int64_t first_us = 0, last_us = 0;
  bool is_verified = false;  // a snapshot of it was
};
std::vector<Window> Windows(const ArchiveCatalog& catalog);

// The commits after a window cannot be restored, although the archive shows that they existed.
struct Hole {
  Lsn after;        // the end of the window
  Lsn before;       // where the log or the next window resumes
  Lsn log_through;  // the end of the log behind the hole that no snapshot leads to; 0: none
};
std::vector<Hole> Holes(const ArchiveCatalog& catalog);

// The commits among which the moment lies: all, unless it is a time and the clock was set back.
// OUT_OF_RANGE: the time is in doubt.
absl::StatusOr<log::ClockSpan> SpanOf(const ArchiveCatalog& catalog, const RestorePoint& moment);

// A way to a moment: the pages of a snapshot, then the log.
struct Route {
  Snapshot snapshot;
  std::vector<LogChunk> log;
};
// All of them, the best first; each is enough. OUT_OF_RANGE: there is none, and what there is.
// DATA_LOSS: the newest state is asked for, and it lies behind a hole.
absl::StatusOr<std::vector<Route>> RoutesTo(const ArchiveCatalog& catalog,
                                            const RestorePoint& moment);

}  // namespace sextant::backup

// TimeIndex: the commit times of the records of one log. Core.
//
// It lies beside the records, so that release 0.4.0 can read, append to and trim the log. Times
// never fall, so a binary search finds a position as well as a time.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "absl/status/statusor.h"
#include "compute-node/records/format.h"
#include "compute-node/records/log_space.h"

namespace sextant::records {

class TimeIndex {
 public:
  // After a change, the caller stores times() in the head of the log at `home`.
  TimeIndex(LogSpace* space, Extent home, const Times& times)
      : space_(*space), home_(home), times_(times) {}
  const Times& times() const { return times_; }

  // The records from `begin` to `end` have this time. Earlier ones without a time are not later.
  absl::Status Add(uint64_t begin, uint64_t end, int64_t time_us);
  // Both leave the freeing of the pages to Reclaim.
  absl::Status DropBefore(uint64_t position);
  absl::Status DropAll();

  // One for each record; 0: it is not known.
  absl::StatusOr<std::vector<int64_t>> TimesOf(uint64_t begin, uint64_t end);
  // The first position that is not known to be older. It may be trimmed.
  absl::StatusOr<uint64_t> FirstSince(int64_t time_us);

 private:
  uint64_t moved() const { return times_.count - times_.count % kTimesPerBlock; }
  absl::StatusOr<uint64_t> Locate(uint64_t number);
  absl::StatusOr<TimeEntry> Get(uint64_t number);
  // The number of the first entry for which `is_before` is false.
  absl::StatusOr<uint64_t> Search(const std::function<bool(const TimeEntry&)>& is_before);
  absl::StatusOr<uint64_t> EntryOf(uint64_t position);
  absl::Status Push(TimeEntry entry);
  absl::Status MoveBlock();

  LogSpace& space_;
  const Extent home_;
  Times times_;
};

}  // namespace sextant::records

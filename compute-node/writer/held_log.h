// HeldLog: how much redo was written since an LSN was the newest, and how long ago that was. Core.
//
// What a read point keeps from being collected, for whoever must name it or end it. Marks of VDL
// and redo bytes over time, dense for what is recent and sparse for what is old, so that an hour
// costs little more than a minute: answers are right to about a thirtieth.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/log/lsn.h"

namespace sextant::compute {

class HeldLog {
 public:
  struct Held {
    uint64_t bytes = 0;  // of redo above the LSN
    absl::Duration age;  // since something became durable above it; zero: it is the newest
  };

  // `vdl` is durable `now`, and `bytes` of redo were written so far. In order of time.
  void Note(Lsn vdl, uint64_t bytes, Instant now);
  // Nobody asks below `floor` any more.
  void Forget(Lsn floor);

  // As of the last Note. Of what lies below the first mark: since that one.
  Held Above(Lsn lsn) const;
  // What was the newest so long ago; LSN 0: it is not known.
  Lsn NewestBefore(absl::Duration age) const;
  // The oldest commit with at most `bytes` of redo above it. LSN 0: all is within that, even with
  // the `earlier_bytes` that lie below the first mark.
  Lsn OldestWithin(uint64_t bytes, uint64_t earlier_bytes) const;
  // The oldest known commit at or above `lsn`, or else the newest.
  Lsn CommitFrom(Lsn lsn) const;

 private:
  struct Mark {
    Lsn vdl;
    uint64_t bytes = 0;
    Instant at;
  };
  std::vector<Mark> marks_;  // ascending
};

// What is said of a read below `floor`, the lowest LSN that is kept for readers: OUT_OF_RANGE.
absl::Status SnapshotTooOld(Lsn read_point, Lsn floor);

// Whether there is news for a person: it has become large; again only after it was half as large.
class HeldLogAlarm {
 public:
  explicit HeldLogAlarm(uint64_t large_bytes) : large_bytes_(large_bytes) {}
  bool Rings(uint64_t held_bytes) {
    const bool was_large = is_large_;
    is_large_ = held_bytes >= (was_large ? large_bytes_ / 2 : large_bytes_);
    return is_large_ && !was_large;
  }

 private:
  const uint64_t large_bytes_;
  bool is_large_ = false;
};

}  // namespace sextant::compute

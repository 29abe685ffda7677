// LogTail: the volume's redo from an LSN on, whole mini-transactions in LSN order, durable ones
// only.
//
// Recent redo comes from the writer's memory, older redo from segments: the logs of the protection
// groups are read piece by piece and merged. The chain of back links is checked, so that a gap is
// an error and never skipped. The last record of a mini-transaction carries its time stamp
// (common/page/time_stamp.h). One thread at a time.
#pragma once

#include <deque>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/log/record.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::compute {

class LogTail {
 public:
  // What lies above `after`. The volume outlives the tail.
  LogTail(WriterVolume* volume, Lsn after) : volume_(*volume), position_(after) {}

  // Before the first Next, for a position that a client has named. One inside a mini-transaction
  // moves back to the commit before it. OUT_OF_RANGE: as Next; or it lies inside a
  // mini-transaction that is older than the writer's history of commits.
  absl::Status BeginAtCommit();

  // The next records, ending at a CPL; empty when there are none yet after `wait`. Blocks.
  // OUT_OF_RANGE: the log that far back is no longer held, or a forced promotion has lost the
  // commit at `after`. DATA_LOSS: there is a gap in it.
  absl::StatusOr<std::vector<log::RedoRecord>> Next(absl::Duration wait);

  // Everything through here was returned.
  Lsn position() const { return position_; }

 private:
  // What was read of one protection group and not yet returned.
  struct Piece {
    std::deque<log::RedoRecord> records;
    Lsn read_through;  // nothing more at or below it
  };

  absl::Status CheckStart();
  void WaitForMore(absl::Duration wait);
  absl::StatusOr<std::vector<log::RedoRecord>> FromSegments();
  absl::Status SkipIdleGroups(Lsn through);
  absl::Status ReadMore(PgId pg, Lsn through);
  absl::Status CheckChain(const std::vector<log::RedoRecord>& records) const;

  WriterVolume& volume_;
  Lsn position_;
  bool is_start_checked_ = false;
  std::vector<Piece> pieces_;  // by PG; empty while reading from memory
};

// Returns a CacheWarmer::Plan::read_changes for the log between two commits. It fails if that log
// is larger than `most_bytes`.
decltype(CacheWarmer::Plan::read_changes) ReadChangedPages(WriterVolume* volume, Lsn after,
                                                           Lsn through, uint64_t most_bytes);

}  // namespace sextant::compute

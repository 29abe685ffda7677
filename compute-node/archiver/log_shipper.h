// LogShipper: copies a volume's log into an archive as it becomes durable.
//
// Small chunks go out every few seconds, so that the archive is never far behind. When there is
// enough of them, one chunk takes their place, so that they stay few. Whatever fails is tried again
// with the next step; the log waits on the storage nodes meanwhile.
#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/archive/log_run.h"
#include "backup/archive/object_names.h"
#include "backup/store/archive.h"
#include "common/base/instant.h"
#include "compute-node/archiver/archived_point.h"
#include "compute-node/redo/commit_clock.h"
#include "compute-node/volume/log_tail.h"

namespace sextant::backup {

// A snapshot that the log has to fit: its pages, and none behind them, are in it.
struct LogBase {
  Lsn lsn;
  uint64_t pages = 0;
};

// One thread; only point() and ArchiveClockUs() may be called from others.
class LogShipper {
 public:
  // Volume and archive outlive it. The archive ends at the time `archived_us`.
  LogShipper(compute::WriterVolume* volume, Archive* archive, absl::Duration interval,
             ArchivedPoint from, int64_t archived_us, std::vector<LogBase> bases, bool is_sparse);

  // Never waits for commits. OUT_OF_RANGE: log that is not archived yet is gone, or needs
  // a snapshot of the other kind.
  absl::Status Step();
  // Archives the log through a durable commit, however little it is.
  absl::Status Flush(Lsn through);

  ArchivedPoint point() const;
  // The last time that was archived, and what has elapsed since by the monotonic clock.
  int64_t ArchiveClockUs() const;
  // The kind of the snapshots that this log continues.
  bool is_sparse() const { return is_sparse_; }
  // Whether nothing is on its way beyond point(), and the point's time is not before its commit.
  bool is_even() const { return fresh_.records.empty() && !clock_.is_behind; }
  // True once after a Step that has stored a full chunk, so that more log may be waiting.
  bool TakeBacklog() { return std::exchange(has_backlog_, false); }
  // `base` is as of point(), and is_even().
  void AddBase(const LogBase& base) { bases_.push_back(base); }

 private:
  // What is known of the time at one position of the log.
  struct Clock {
    compute::StampReader stamps;
    int64_t time_us = 0;     // no later commit was made before it
    bool is_behind = false;  // the last commit has no recorded time, and may be later than that
    std::vector<log::ClockStep> steps = {};  // of which the archive has no note yet

    // The writer's clock showed `reading_us` after that commit.
    void Read(Lsn after, int64_t reading_us);
  };

  absl::Status Take();
  absl::Status TakeRecords();
  absl::StatusOr<std::string> PageAsOf(Lsn commit, PageNo page) const;
  bool NeedsImage(const log::RecordHeader& header) const;
  absl::Status TakeTime(log::RedoRecord* last);
  absl::StatusOr<std::optional<int64_t>> TimeOfPoint() const;
  absl::Status PutSteps();
  absl::Status PutFresh();
  absl::Status PutWhole(LogChunk chunk);
  absl::Status PutSignOfLife();
  void MoveTo(Lsn lsn);

  compute::WriterVolume& volume_;
  Archive& archive_;
  const absl::Duration interval_;
  const uint32_t page_bytes_;
  const bool is_sparse_;
  std::vector<LogBase> bases_;
  std::optional<compute::LogTail> tail_;
  LogRun fresh_;  // not yet put
  Instant fresh_since_;
  bool has_backlog_ = false;
  Clock clock_, clock_at_point_;  // at the end of fresh_, and before it
  // What was put in small chunks since the last large one.
  LogRun gathered_;
  Lsn gathered_after_;
  std::vector<LogChunk> small_;
  Instant next_sign_;
  std::string last_sign_;

  mutable std::mutex mutex_;  // of what follows
  ArchivedPoint point_;
  int64_t archived_us_;
  Instant archived_at_;
};

}  // namespace sextant::backup

// TimeLimit: where a restore as of a time stops in the log, or that the archive cannot tell. Core.
//
// A commit whose time is not recorded is admitted on trial. A later commit that was made by the
// limit settles the question, and so does an upper bound. Otherwise the restore is refused.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "backup/archive/log_run.h"
#include "common/base/ids.h"
#include "common/log/lsn.h"

namespace sextant::backup {

class TimeLimit {
 public:
  // The replay begins with a snapshot of `lsn`, which was made by `time_us`.
  TimeLimit(Lsn lsn, int64_t time_us) : certain_(lsn), last_(lsn), certain_us_(time_us) {}

  // Whether to apply the next commit for a restore as of `limit_us`. `archiver`: the epoch of the
  // writer that archived it.
  bool Admits(const LoggedCommit& commit, VolumeEpoch archiver, int64_t limit_us);
  // After the last commit. OUT_OF_RANGE, with two LSNs: some of the admitted commits may have been
  // made after the limit.
  absl::Status Check() const;

 private:
  CommitTime Assess(const LoggedCommit& commit, VolumeEpoch archiver);

  Lsn certain_;         // the newest admitted commit whose time is recorded
  Lsn last_;            // the newest admitted commit
  int64_t certain_us_;  // of certain_
  bool is_in_doubt_ = false;
  bool is_reached_ = false;
  // In chunks of release bc3070b: the step that the last commit belongs to.
  Lsn step_;
  bool is_step_repeated_ = false;
};

}  // namespace sextant::backup

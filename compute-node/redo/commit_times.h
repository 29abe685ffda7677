// CommitTimes: the durable commits and their times, for time travel. Core.
//
// A bounded history of (commit LSN, commit time). A read as of an LSN is taken down to the newest
// commit at or below it, so that no view is part of a mini-transaction; a read as of a time to the
// newest commit that was made by then. Where only an upper bound of a commit's time is known, a
// time that might lie on either side of it is refused, and so is one that a step of the clock has
// put in doubt. What is older than the history is too old.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "common/log/clock_steps.h"
#include "common/log/lsn.h"
#include "common/protocol/redo_messages.h"

namespace sextant::compute {

class CommitTimes {
 public:
  explicit CommitTimes(size_t max_commits = size_t{1} << 20) : max_commits_(max_commits) {}

  // Replaces the history. `history` ascends by LSN.
  void Begin(const std::vector<protocol::DurableStep>& history);
  // In LSN order. Unless it shows a step of the clock, a time is raised to the latest recorded one
  // before it, and lowers the upper bounds before it.
  void Committed(protocol::DurableStep commit);
  // The writer's clock showed `time_us` after the newest commit, and before the next one.
  void NoteClock(int64_t time_us);
  // The same for a follower, which was told `told_us` the last time. A mirror that is behind
  // reports old times, so only a report that goes back means that the clock did.
  void NoteComplete(int64_t time_us, int64_t told_us);
  // Nobody asks below `floor` any more: forgets what lies below the newest commit at or below it.
  void Forget(Lsn floor);
  // Forgets the newest commits, back to one whose time is recorded.
  void ForgetUnrecordedEnd();

  // For a volume that was opened at `vdl` at `now_us`: begins with what another node knew, if that
  // node knew every commit through `vdl`, and otherwise with `vdl` alone.
  void Resume(const std::vector<protocol::DurableStep>& history, Lsn vdl, int64_t now_us);
  // Takes `earlier` for everything through its newest commit.
  void Prepend(CommitTimes earlier);

  bool is_empty() const { return commits_.empty(); }
  Lsn oldest() const { return commits_.front().vdl; }
  Lsn newest() const { return commits_.back().vdl; }
  int64_t oldest_time_us() const { return commits_.front().time_us; }
  int64_t newest_time_us() const { return commits_.back().time_us; }
  size_t size() const { return commits_.size(); }

  // The newest commit at or below `lsn`. OUT_OF_RANGE: above the newest; or too old, and what the
  // oldest is.
  absl::StatusOr<Lsn> AtLsn(Lsn lsn) const;
  // The newest commit that was made by `time_us`. OUT_OF_RANGE: too old; or the times around it are
  // not recorded or in doubt, and between which LSNs.
  absl::StatusOr<Lsn> AtTime(int64_t time_us) const;
  // For a node that follows another one and has every commit through `complete_us`. UNAVAILABLE:
  // `time_us` has passed, and commits before it may not have arrived.
  absl::Status CheckArrived(int64_t time_us, int64_t complete_us, int64_t now_us) const;
  // The commit from which pages must be kept to read as of `time_us` and later.
  Lsn NeededFrom(int64_t time_us) const;
  // Empty: it is not in the history, or its time is not recorded.
  std::optional<int64_t> TimeOf(Lsn commit) const;

  // The newest `most`, one by one.
  std::vector<protocol::DurableStep> Newest(size_t most) const {
    const auto left = static_cast<ptrdiff_t>(commits_.size() - std::min(most, commits_.size()));
    return {commits_.begin() + left, commits_.end()};
  }
  // What lies in (after, through], commits of one time as one step. A step that stands for
  // forgotten commits too is an upper bound.
  std::vector<protocol::DurableStep> Steps(Lsn after, Lsn through) const;

 private:
  using Commits = std::deque<protocol::DurableStep>;
  absl::Status TooOld() const;
  // The first above `lsn`.
  Commits::const_iterator Above(Lsn lsn) const;
  // The first of `span` after `time_us`, or the end of the span.
  Commits::const_iterator After(int64_t time_us, const log::ClockSpan& span) const;
  void ForgetOldest();

  size_t max_commits_;
  Commits commits_;          // ascending by LSN, and by time between two steps back
  int64_t recorded_us_ = 0;  // the latest time since the last step back that is no upper bound
  std::optional<int64_t> clock_us_;  // the latest reading of the clock since the last step
  std::vector<log::ClockStep> steps_;
  std::optional<Lsn> set_back_after_;  // of the last step back
};

}  // namespace sextant::compute

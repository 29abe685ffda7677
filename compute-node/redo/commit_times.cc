// See commit_times.h.
#include "compute-node/redo/commit_times.h"

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::compute {

using protocol::DurableStep;

void CommitTimes::Begin(const std::vector<DurableStep>& history) {
  *this = CommitTimes(max_commits_);
  for (const DurableStep& commit : history) Committed(commit);
}

void CommitTimes::Resume(const std::vector<DurableStep>& history, Lsn vdl, int64_t now_us) {
  const auto last = std::ranges::lower_bound(history, vdl, {}, &DurableStep::vdl);
  if (last == history.end() || last->vdl != vdl) {
    return Begin({{.vdl = vdl, .time_us = now_us, .is_upper_bound = true}});
  }
  std::vector<DurableStep> known(history.begin(), std::next(last));
  for (DurableStep& commit : known) {
    if (commit.is_upper_bound) commit.time_us = std::min(commit.time_us, now_us);
  }
  Begin(known);
}

void CommitTimes::Prepend(CommitTimes earlier) {
  if (earlier.is_empty()) return;
  for (auto it = Above(earlier.newest()); it != commits_.end(); ++it) earlier.Committed(*it);
  *this = std::move(earlier);
}

void CommitTimes::Committed(DurableStep commit) {
  SEXTANT_CHECK(commits_.empty() || commit.vdl > newest())
      << "commit " << commit.vdl << " after " << newest();
  const int64_t given_us = commit.time_us;
  if (!commit.is_upper_bound) {
    NoteClock(commit.time_us);
    commit.time_us = recorded_us_ = std::max(commit.time_us, recorded_us_);
    for (auto it = commits_.rbegin(); it != commits_.rend() && it->time_us > recorded_us_; ++it) {
      if (it->vdl <= set_back_after_) break;
      it->time_us = recorded_us_;
    }
  } else if (!commits_.empty() && newest() > set_back_after_) {
    commit.time_us = std::max(commit.time_us, newest_time_us());
  }
  commit.durable_after_us -= commit.time_us - given_us;
  commits_.push_back(commit);
  if (commits_.size() > max_commits_) ForgetOldest();
}

void CommitTimes::NoteClock(int64_t time_us) {
  const int64_t from_us = clock_us_.value_or(time_us);
  const bool is_step = !commits_.empty() && log::IsClockStep(from_us, time_us);
  clock_us_ = is_step ? time_us : std::max(from_us, time_us);
  if (is_step && time_us < from_us) {
    steps_.push_back({newest(), from_us, time_us});
    recorded_us_ = time_us;
    set_back_after_ = newest();
  } else if (is_step) {
    // The commit that marks a jump has no time, and was made after the previous reading.
    auto last = std::prev(commits_.end());
    const Lsn lowest = steps_.empty() ? oldest() : steps_.back().after;
    while (last->vdl > lowest && last->is_upper_bound && last->time_us > from_us) --last;
    steps_.push_back({last->vdl, from_us, time_us});
  }
}

void CommitTimes::NoteComplete(int64_t time_us, int64_t told_us) {
  if (time_us >= clock_us_ || time_us < told_us - log::kClockSlackUs) NoteClock(time_us);
}

void CommitTimes::ForgetOldest() {
  commits_.pop_front();
  while (!steps_.empty() && steps_.front().after < oldest()) steps_.erase(steps_.begin());
}

void CommitTimes::ForgetUnrecordedEnd() {
  while (!commits_.empty() && commits_.back().is_upper_bound) commits_.pop_back();
}

void CommitTimes::Forget(Lsn floor) {
  while (commits_.size() > 1 && commits_[1].vdl <= floor) ForgetOldest();
}

CommitTimes::Commits::const_iterator CommitTimes::Above(Lsn lsn) const {
  return std::upper_bound(commits_.begin(), commits_.end(), lsn,
                          [](Lsn at, const DurableStep& step) { return at < step.vdl; });
}

CommitTimes::Commits::const_iterator CommitTimes::After(int64_t time_us,
                                                        const log::ClockSpan& span) const {
  return std::ranges::upper_bound(span.after ? Above(*span.after) : commits_.begin(),
                                  Above(span.through), time_us, {}, &DurableStep::time_us);
}

absl::Status CommitTimes::TooOld() const {
  if (commits_.empty()) return absl::OutOfRangeError("snapshot too old: no commit is known yet");
  return absl::OutOfRangeError(
      Text("snapshot too old: the oldest that can be read is lsn ", oldest(), ", as of ",
           absl::FormatTime(absl::RFC3339_full, absl::FromUnixMicros(commits_.front().time_us),
                            absl::UTCTimeZone())));
}

absl::StatusOr<Lsn> CommitTimes::AtLsn(Lsn lsn) const {
  const auto above = Above(lsn);
  if (above == commits_.begin()) return TooOld();
  if (above == commits_.end() && lsn > newest()) {
    return absl::OutOfRangeError(
        Text("lsn ", lsn, " is above the newest commit that can be read here, lsn ", newest()));
  }
  return std::prev(above)->vdl;
}

absl::StatusOr<Lsn> CommitTimes::AtTime(int64_t time_us) const {
  if (commits_.empty()) return TooOld();
  ASSIGN_OR_RETURN(const log::ClockSpan span, log::SpanOfTime(steps_, oldest_time_us(), time_us));
  const auto later = After(time_us, span);
  if (later == commits_.begin()) return TooOld();
  const Lsn commit = std::prev(later)->vdl;
  const auto recorded = std::find_if(later, Above(span.through),
                                     [](const DurableStep& step) { return !step.is_upper_bound; });
  if (recorded == later) return commit;
  return absl::OutOfRangeError(Text("this node does not know when the commits between lsn ", commit,
                                    " and lsn ", std::prev(recorded)->vdl,
                                    " were made: read as of an LSN instead"));
}

absl::Status CommitTimes::CheckArrived(int64_t time_us, int64_t complete_us, int64_t now_us) const {
  if (time_us <= std::max(complete_us, recorded_us_) || time_us > now_us) return absl::OkStatus();
  return absl::UnavailableError(
      "this node has not heard from the writer since that time, and may lack commits before it: "
      "retry, or read at the writer");
}

Lsn CommitTimes::NeededFrom(int64_t time_us) const {
  // It is the commit before the first later one, in whichever span that lies.
  log::ClockSpan span;
  for (const log::ClockStep& step : steps_) {
    if (!step.is_back()) continue;
    if (After(time_us, {span.after, step.after}) != Above(step.after)) {
      span.through = step.after;
      break;
    }
    span.after = step.after;
  }
  const auto later = After(time_us, span);
  return later == commits_.begin() ? oldest() : std::prev(later)->vdl;
}

std::optional<int64_t> CommitTimes::TimeOf(Lsn commit) const {
  const auto above = Above(commit);
  if (above == commits_.begin()) return std::nullopt;
  const DurableStep& step = *std::prev(above);
  return step.vdl == commit && !step.is_upper_bound ? std::optional(step.time_us) : std::nullopt;
}

std::vector<DurableStep> CommitTimes::Steps(Lsn after, Lsn through) const {
  std::vector<DurableStep> steps;
  if (!commits_.empty() && after < std::min(oldest(), through)) {
    steps.push_back(commits_.front());
    steps.back().vdl = after = std::min(oldest(), through);
    steps.back().is_upper_bound = true;
  }
  for (auto it = Above(after); it != commits_.end() && it->vdl <= through; ++it) {
    const bool is_same = !steps.empty() && steps.back().time_us == it->time_us &&
                         steps.back().is_upper_bound == it->is_upper_bound;
    if (is_same) steps.pop_back();
    steps.push_back(*it);
  }
  return steps;
}

}  // namespace sextant::compute

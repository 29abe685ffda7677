// CommitHistory: the times of the writer's commits. It stamps new commits, reads the times of
// earlier ones back from the log after an opening, and resolves a point in time to an LSN.
// docs/design/protocol.md, "Commit times".
//
// Thread-safety: the volume's mutex guards its state. One thread of its own reads the log, so that
// neither the opening nor a commit waits for that.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/run/thread.h"
#include "compute-node/redo/commit_clock.h"
#include "compute-node/redo/commit_times.h"
#include "compute-node/volume/writer_state.h"

namespace sextant::compute {

class WriterVolume;

class CommitHistory {
 public:
  explicit CommitHistory(WriterState* state) : state_(*state) {}

  // --- Without the mutex.
  // The recorded time of a commit. NOT_FOUND: it is not known here. UNAVAILABLE: not yet.
  absl::StatusOr<int64_t> CommitTimeOf(Lsn commit) const;
  // VDL, and a time through which no commit above it was made. Time 0: a mirror knows none.
  protocol::DurableStep CompleteThrough() const;
  // On a mirror: every commit that the other region acknowledged before this time is appended.
  void NoteOriginComplete(int64_t time_us);
  // On a mirror: for how long no commit, and no such time, has come from the other region.
  absl::Duration OriginSilence() const;
  // See PageVolume.
  absl::StatusOr<Lsn> AsOfLsn(Lsn lsn) const;
  absl::StatusOr<Lsn> AsOfTime(absl::Time time) const;

  // Starts the thread, if time travel is on. It tails the log of `volume` once that is open.
  void StartLoader(WriterVolume* volume);
  // After the shutdown.
  void JoinLoader();

  // --- With the mutex.
  void Open();
  // The loader waits for the opening or the shutdown.
  void WakeLoader() { wake_.notify_all(); }
  // Writes the time into the last change of a commit, which leads to the page `after`.
  // Returns that time, without an LSN.
  protocol::DurableStep Stamp(std::string_view after, page::PageChange* last);
  void Appended(const protocol::DurableStep& commit) { undurable_.push_back(commit); }
  // Adds the commits that have become durable to the history.
  void Advance();
  // Reads the clock, so that a step of it is noticed without a commit.
  void Tick();
  void Forget(Lsn floor) { times_.Forget(floor); }

  const CommitTimes& times() const { return times_; }
  // The time of CompleteThrough.
  int64_t CompleteMicros() const;
  // The LSN from which time travel needs page versions. Empty: time travel is off.
  // `expired`: the VDL of one retention period ago by the monotonic clock, or 0 if it is not known.
  std::optional<Lsn> RetainedFrom(Lsn expired) const;

 private:
  void Load(WriterVolume* volume);

  WriterState& state_;
  CommitTimes times_;
  CommitClock clock_;
  std::deque<protocol::DurableStep> undurable_;  // commits above VDL
  protocol::DurableStep opened_;                 // VDL and time of the opening; constant from then
  bool is_loading_ = false;                      // the times of commits before the opening
  run::Condition wake_;
  run::Thread loader_;
  // On a mirror. The marks are NoteOriginComplete's times that wait for VDL.
  std::deque<protocol::DurableStep> origin_marks_;
  int64_t origin_complete_us_ = 0;
  Instant origin_heard_at_;
};

}  // namespace sextant::compute

// ReadHolds: decides how far PGMRPL is held back for readers, time travel and consumers, ends reads
// that are too old, and notices reads that keep much redo from being collected. The views of this
// node hold PGMRPL themselves (pages/open_read_points.h). It ends the holds whose room the
// storage nodes need, those of members too.
//
// The age of a read counts from its last progress, so work that progresses is bounded only by room.
//
// Thread-safety: every method needs the volume's mutex.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/instant.h"
#include "compute-node/pages/open_read_points.h"
#include "compute-node/pages/reads_warning.h"
#include "compute-node/redo/followers.h"
#include "compute-node/volume/commit_history.h"
#include "compute-node/volume/writer_state.h"
#include "compute-node/writer/held_log.h"

namespace sextant::compute {

class ReadHolds {
 public:
  ReadHolds(WriterState* state, OpenReadPoints* points, Followers* followers,
            CommitHistory* history);

  void Open();
  void Tick(Instant now);
  // Holds a reader's read point at once, because PGMRPL may rise with the next acknowledgement.
  void HoldFor(Lsn read_point);
  // Work on a reader has made progress at these points.
  void RenewFor(const std::vector<Lsn>& read_points, Instant now);
  void KeepForConsumers(std::optional<Lsn> from, std::map<std::string, Lsn> named);

  // What a read at `read_point` keeps from being collected.
  HeldLog::Held HeldAbove(Lsn read_point) const { return held_log_.Above(read_point); }
  // The caller logs it after it has released the mutex.
  ReadsWarning TakeWarning();
  // Likewise, a sentence for each hold that the budget has ended.
  std::vector<std::string> TakeEnded() { return std::exchange(ended_, {}); }
  // The holders of those in the last hour, and how long ago that was.
  std::map<std::string, absl::Duration> RecentlyEnded(Instant now) const;
  // Adds the oldest holder of much log to a refusal for want of room.
  absl::Status WithHolder(absl::Status refusal) const;

 private:
  // Names the holds of reads, by the LSN that each needs.
  std::multimap<Lsn, std::string> Holders() const;
  protocol::HoldStarts Starts(Instant now) const;
  void KeepBudget(Instant now);
  void NoteEnded(const std::string& holder, Instant now);
  void MoveHold(Instant now);
  std::optional<Lsn> TimeTravelFrom() const;
  std::optional<Lsn> RetainedFrom() const;
  std::optional<Lsn> LowestRead() const;
  Lsn OldestToHold(Instant now) const;
  void EndReadsBelow(Lsn oldest);
  void CheckHeldBytes();

  WriterState& state_;
  OpenReadPoints& points_;
  Followers& followers_;
  CommitHistory& history_;
  std::optional<Lsn> hold_;    // open as a read point in the writer
  Instant readers_return_by_;  // until then, what readers held before the opening is kept
  std::optional<Lsn> for_consumers_;
  std::map<std::string, Lsn> named_consumers_;
  HeldLog held_log_;
  HeldLogAlarm alarm_;
  ReadsWarning warning_;
  std::vector<std::string> ended_;
  std::map<std::string, Instant> noted_at_;  // by holder
};

}  // namespace sextant::compute

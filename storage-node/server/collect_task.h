// CollectTask: makes page versions in the background and lets the log go that they replace.
//
// The shell around CollectRound (storage-node/segment/collect_round.h), which knows the order. One
// segment at a time, some pages a step. It tells the scheduler the backlog and its own speed.
// Internal to server/; runs on the upkeep thread.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "storage-node/segment/collect_round.h"
#include "storage-node/server/node_counters.h"
#include "storage-node/server/segment_reader.h"
#include "storage-node/server/segment_slot.h"
#include "storage-node/server/upkeep_runner.h"
#include "storage-node/server/version_writer.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

class CollectTask : public UpkeepTask {
 public:
  struct Outside {
    std::function<std::vector<SegmentSlot*>()> slots;
    // Segment::MoveLogStart, answered.
    std::function<absl::Status(SegmentSlot*, const LogStart&)> move_log_start;
    std::function<void(absl::Status)> on_write_error;  // the node ends
    std::function<bool()> is_room_wanted;
  };
  // Pointers outlive the task.
  CollectTask(CollectOptions options, absl::Duration idle_after, SegmentStore* store,
              SegmentReader* reader, Scheduler* scheduler, StorageNodeCounters* counters,
              Outside outside);

  Step Work(Instant now, Shift* shift) override;
  Patience patience() const override { return Patience::kHigh; }

 private:
  // How a segment's read floor has moved.
  struct Pace {
    Instant since;
    Lsn floor;  // at that time
    bool is_idle = false;
  };

  bool IsIdle(SegmentId segment, Lsn floor, Instant now);
  // Takes up a segment that has enough to collect, in turn.
  void Begin(Instant now);
  // Carries out the round's step; gives the bytes that took.
  absl::StatusOr<uint64_t> Carry(Shift* shift);
  absl::StatusOr<uint64_t> MakeVersions(Shift* shift);
  // A failed write ends the node.
  absl::Status Written(absl::Status status) const;
  void MeasureBacklog(Instant now);
  void Failed(const absl::Status& why, Instant now);
  void Finished();
  void EndRound();

  const CollectOptions options_;
  const absl::Duration idle_after_;
  SegmentStore* const store_;
  SegmentReader* const reader_;
  Scheduler* const scheduler_;
  StorageNodeCounters* const counters_;
  const Outside outside_;

  SegmentSlot* slot_ = nullptr;  // whose round it is
  std::optional<CollectRound> round_;
  std::optional<VersionWriter> writer_;  // of that round
  absl::Duration worked_;                // for it so far, without rests
  size_t erased_ = 0;                    // of the round's versions that have yet to be read back
  SegmentId last_;                       // looked at last
  Instant rests_until_;
  Instant next_measurement_ = Instant::Min();
  std::map<SegmentId, Pace> paces_;
};

}  // namespace sextant::storage

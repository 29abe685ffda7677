// LogLedger decides how much of the log on one disk must go, and whose. Core.
//
// A *hold* is an LSN from which somebody still needs a volume's log: an absent member, time travel,
// a snapshot, a consumer, the archive or a branch. Only the volume's writer can end a hold, but
// only the storage node sees all volumes on its disk. So each writer tells the node where its holds
// begin, and the node answers with *floors*: the LSNs below which the writer must end them. The log
// of a volume whose writer does not ask cannot be freed, and counts as data.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <vector>

#include "common/base/instant.h"
#include "common/protocol/room_messages.h"
#include "storage-node/segment/log_extent.h"

namespace sextant::storage {

class LogLedger {
 public:
  // The log of one segment.
  struct Log {
    VolumeId volume;
    uint64_t bytes = 0;
    uint64_t page_bytes =
        0;         // Its collection writes this much, perhaps without replacing anything.
    Lsn released;  // Nobody holds the log up to here (Segment::CollectLimit).
    Lsn pgmrpl;    // Only members hold the log up to here.
    std::function<std::vector<LogExtent::Prefix>(uint64_t, uint64_t)> pieces;  // LogExtent::Pieces
  };

  void Asked(VolumeId volume, const protocol::RoomQuestion& question, Instant now);
  bool IsPlanDue(Instant now) const;
  // Replaces the floors of all volumes. `room` is the free space that batches may still take.
  void Plan(uint64_t room, std::vector<Log> logs, Instant now);
  protocol::RoomReport ReportFor(VolumeId volume) const;
  // Whether a commit or a copy waits for free space.
  bool IsRoomWanted(Instant now) const { return now < wanted_until_; }

 private:
  // What is lost if a chunk of log is collected, from the cheapest loss to the dearest.
  enum class Loss { kNothing, kMembersCopyPages, kTimeTravel, kWorkRestarts, kFinal };
  struct Account {
    protocol::RoomQuestion question;
    Instant asked_at;
    uint64_t log_bytes = 0;
    protocol::HoldFloors floors;
  };
  struct Level {
    Instant at;
    uint64_t room = 0, reclaimable_bytes = 0;
  };
  // Consecutive batches of one segment.
  struct Chunk {
    VolumeId volume;
    Lsn last_lsn;
    uint64_t bytes = 0;
    Loss loss = Loss::kNothing;
    uint64_t held_bytes = 0;    // The volume's oldest hold with that loss keeps this much log here.
    bool is_protected = false;  // It is among the newest log, which only a commit may take.
  };

  void Count(const std::vector<Log>& logs);
  uint64_t ReturningBytes(uint64_t room, Instant now);
  Loss LossOf(const Log& log, Lsn last_lsn) const;
  std::vector<Chunk> CheapestChunks(const std::vector<Log>& logs, uint64_t bytes) const;
  void Release(const std::vector<Chunk>& chunks, uint64_t bytes, Lsn protocol::HoldFloors::*floor);

  std::map<VolumeId, Account> accounts_;
  uint64_t kept_bytes_ = 0;  // The unit of all thresholds (WriterOptions::room_kept_bytes).
  protocol::RoomReport totals_;
  std::deque<Level> levels_;  // of the last seconds
  Instant planned_at_ = Instant::Min(), wanted_until_ = Instant::Min();
  bool is_short_ = false;
};

}  // namespace sextant::storage

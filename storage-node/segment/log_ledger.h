// LogLedger decides how much of the log on one disk must go, and whose: the oldest, in any volume.
// Core.
//
// Only a writer can end holds, so the log of a volume whose writer does not ask counts as data.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "common/base/instant.h"
#include "common/protocol/room_messages.h"
#include "storage-node/segment/log_extent.h"

namespace sextant::storage {

class LogLedger {
 public:
  struct Log {  // of one segment
    VolumeId volume;
    uint64_t bytes = 0;
    uint64_t page_bytes = 0;  // Its collection writes so much, perhaps without replacing anything.
    Lsn released;             // Segment::CollectLimit
    std::function<std::vector<LogExtent::Prefix>(uint64_t, uint64_t)> pieces;  // LogExtent::Pieces
  };

  void Asked(VolumeId volume, const protocol::RoomQuestion& question, Instant now);
  bool IsPlanDue(Instant now) const;
  void Plan(uint64_t room, std::vector<Log> logs, Instant now);
  protocol::RoomReport ReportFor(VolumeId volume) const;
  // Whether some work waits for room.
  bool IsRoomWanted(Instant now) const { return now < wanted_until_; }

 private:
  struct Account {
    protocol::RoomQuestion question;
    Instant asked_at;
    std::map<Lsn, Instant> durable_by;  // It has samples of the volume's VDL.
    protocol::HoldFloors floors;
  };
  struct Level {
    Instant at;
    uint64_t room = 0, reclaimable_bytes = 0;
  };
  struct Piece {
    Instant durable_by;  // It is Instant::Min() if nothing holds the piece.
    Lsn last_lsn;
    VolumeId volume;
    uint64_t bytes = 0;

    auto operator<=>(const Piece&) const = default;
  };

  void Count(const std::vector<Log>& logs);
  uint64_t ReturningBytes(uint64_t room, Instant now);
  std::vector<Piece> OldestPieces(const std::vector<Log>& logs, uint64_t bytes) const;
  void Release(const std::vector<Piece>& pieces, uint64_t bytes, Lsn protocol::HoldFloors::*floor);

  std::map<VolumeId, Account> accounts_;
  uint64_t kept_bytes_ = 0;
  protocol::RoomReport totals_;
  std::deque<Level> levels_;  // of the last seconds
  Instant planned_at_ = Instant::Min(), wanted_until_ = Instant::Min();
  bool is_short_ = false;
};

}  // namespace sextant::storage

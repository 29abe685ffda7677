// RoomKeeper answers the writers' questions about held log. It is the driver of LogLedger.
// Internal to server/. Thread-safety: any thread, without a segment's lock.
#pragma once

#include <mutex>
#include <utility>
#include <vector>

#include "common/rpc/clock.h"
#include "storage-node/segment/log_ledger.h"
#include "storage-node/server/node_segments.h"

namespace sextant::storage {

class RoomKeeper {
 public:
  RoomKeeper(const NodeSegments* segments, const SegmentStore* store)
      : segments_(*segments), store_(*store) {}

  protocol::RoomReport Answer(VolumeId volume, const protocol::RoomQuestion& question) {
    const std::lock_guard lock(mutex_);
    const Instant now = rpc::SteadyNow();
    ledger_.Asked(volume, question, now);
    if (ledger_.IsPlanDue(now)) ledger_.Plan(store_.RoomLeft(), Logs(), now);
    return ledger_.ReportFor(volume);
  }
  bool IsRoomWanted() {
    const std::lock_guard lock(mutex_);
    return ledger_.IsRoomWanted(rpc::SteadyNow());
  }

 private:
  std::vector<LogLedger::Log> Logs() const {
    std::vector<LogLedger::Log> logs;
    for (SegmentSlot* slot : segments_.All()) {
      const auto pieces = [slot](uint64_t most_bytes, uint64_t piece_bytes) {
        const std::lock_guard lock(slot->mutex);
        return slot->segment.extent().Pieces(most_bytes, piece_bytes);
      };
      const std::lock_guard lock(slot->mutex);
      const Segment& segment = slot->segment;
      if (segment.log_bytes() == 0) continue;
      logs.push_back({slot->id.volume, segment.log_bytes(),
                      segment.logged_pages() * slot->page_bytes, segment.CollectLimit(),
                      segment.pgmrpl(), pieces});
    }
    return logs;
  }

  const NodeSegments& segments_;
  const SegmentStore& store_;
  std::mutex mutex_;
  LogLedger ledger_;
};

}  // namespace sextant::storage

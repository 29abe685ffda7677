// SegmentReports: builds what a node says of a segment. Every answer that has a status gets it from
// here, so a writer sees the same as a command does. Internal to server/.
//
// Thread-safety: all methods from any thread, without the lock of a slot.
#pragma once

#include <atomic>
#include <cstdint>

#include "common/protocol/storage_messages.h"
#include "storage-node/server/lineage_keeper.h"
#include "storage-node/server/segment_slot.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

class SegmentReports {
 public:
  // Both outlive it.
  SegmentReports(const SegmentStore* store, const LineageKeeper* lineage)
      : store_(*store), lineage_(*lineage) {}

  protocol::SegmentStatus StatusOf(SegmentSlot* slot) const;
  // Adds what only the node knows to a status that the segment has given.
  void Complete(SegmentSlot* slot, protocol::SegmentStatus* status) const;

  void CountRepairStep() { ++repair_steps_; }

 private:
  const SegmentStore& store_;
  const LineageKeeper& lineage_;
  std::atomic<uint64_t> repair_steps_ = 0;
};

}  // namespace sextant::storage

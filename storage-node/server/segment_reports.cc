// See segment_reports.h.
#include "storage-node/server/segment_reports.h"

#include <mutex>

#include "common/rpc/clock.h"
#include "storage-node/segment/catch_up_meter.h"

namespace sextant::storage {

protocol::SegmentStatus SegmentReports::StatusOf(SegmentSlot* slot) const {
  std::unique_lock lock(slot->mutex);
  protocol::SegmentStatus status = slot->segment.Status();
  lock.unlock();
  Complete(slot, &status);
  return status;
}

void SegmentReports::Complete(SegmentSlot* slot, protocol::SegmentStatus* status) const {
  lineage_.Describe(status);
  status->repair_steps = repair_steps_;
  const bool is_table_damaged = store_.IsMendedByOpening();
  const std::lock_guard lock(slot->mutex);
  const Instant now = rpc::SteadyNow();
  status->writer_silence = now - slot->writer_heard_at;
  if (slot->able_writer_heard_at) status->commit_silence = now - *slot->able_writer_heard_at;
  status->lease_left = slot->LeaseLeft();
  status->missing_copies = slot->missing_copies;
  status->repaired = slot->repaired;
  status->catch_up = slot->catch_up;
  if (status->catch_up && now - slot->measured_at > CatchUpMeter::kWindow) {
    status->catch_up->time_left.reset();
  }
  status->rebuild = slot->rebuild;
  if (!status->rebuild && (slot->damaged_pages > 0 || is_table_damaged)) status->rebuild.emplace();
}

}  // namespace sextant::storage

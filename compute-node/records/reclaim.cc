// See reclaim.h.
#include "compute-node/records/reclaim.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "compute-node/records/record_index.h"
#include "compute-node/records/record_log.h"

namespace sextant::records {
namespace {

constexpr uint64_t kChunksPerStep = 4;

}  // namespace

absl::StatusOr<bool> Reclaim(LogSpace* space) {
  ASSIGN_OR_RETURN(Directory directory, space->LoadDirectory());
  if (directory.first_to_reclaim == kNoExtent) return false;
  ASSIGN_OR_RETURN(RecordLog log, RecordLog::Load(space, directory.first_to_reclaim));
  Head head = log.head();
  const bool is_deleted = head.id == 0;
  const uint64_t end = is_deleted ? ChunksOf(head.end.offset) : head.start.offset / kExtentBytes;
  const uint64_t step_end = std::min(end, head.first_chunk + kChunksPerStep);
  if (step_end == end) {
    directory.first_to_reclaim = std::exchange(head.next_to_reclaim, kNoExtent);
    head.awaits_reclaim = 0;
    RETURN_IF_ERROR(space->StoreDirectory(directory));
  }
  // Goes on after a missing page, so that the source fetches all chunks at once.
  absl::Status released;
  ChunkIndex index(space, log.home());
  for (; head.first_chunk < step_end; ++head.first_chunk) {
    released.Update(index.Release(head.first_chunk));
  }
  RETURN_IF_ERROR(released);
  if (step_end == end) {
    TimeIndex times = log.time_index();
    RETURN_IF_ERROR(is_deleted ? times.DropAll() : times.DropBefore(head.start.position));
    head.times = times.times();
  }
  RETURN_IF_ERROR(log.SetHead(head));
  if (!is_deleted || step_end < end) return true;
  if (end % kChunksPerIndex != 0) RETURN_IF_ERROR(index.ReleaseIndex(end));
  RETURN_IF_ERROR(space->Release(log.home()));
  return true;
}

}  // namespace sextant::records

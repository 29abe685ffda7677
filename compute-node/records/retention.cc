// See retention.h.
#include "compute-node/records/retention.h"

#include <algorithm>
#include <optional>

#include "common/base/status.h"
#include "common/volume/setting_owner.h"

namespace sextant::records {
namespace {

bool HasLimit(const Retention& limits) { return limits.max_age_ms != 0 || limits.max_bytes != 0; }

}  // namespace

absl::Status SetRetention(LogSpace* space, RecordLog* log, const Retention& retention, VolumeId id,
                          int64_t now_us) {
  Head head = log->head();
  TimeIndex times = log->time_index();
  RETURN_IF_ERROR(times.Add(head.end.position, head.end.position, now_us));
  head.times = times.times();
  head.retention = retention;
  head.retention_volume = id;
  RETURN_IF_ERROR(log->SetHead(head));
  ASSIGN_OR_RETURN(Directory directory, space->LoadDirectory());
  directory.has_retention = 1;
  return space->StoreDirectory(directory);
}

absl::StatusOr<DueTrim> FindDueTrim(LogSpace* space, const RecordLog& log, VolumeId id,
                                    int64_t now_us) {
  const Head& head = log.head();
  const Retention& limits = head.retention;
  uint64_t before = head.start.position;
  if (HasLimit(limits) && !volume::OwnsSetting(id, head.retention_volume)) {
    return DueTrim{before, volume::kDormantRetention};
  }
  if (limits.max_bytes != 0 && head.end.offset - head.start.offset > limits.max_bytes) {
    const uint64_t chunk = (head.end.offset - limits.max_bytes) / kExtentBytes;
    ASSIGN_OR_RETURN(const IndexEntry entry, ChunkIndex(space, log.home()).Get(chunk));
    before = std::max(before, entry.first.position);
  }
  if (limits.max_age_ms != 0 && limits.max_age_ms < static_cast<uint64_t>(now_us / 1000)) {
    const int64_t since_us = now_us - static_cast<int64_t>(limits.max_age_ms) * 1000;
    ASSIGN_OR_RETURN(const uint64_t young, log.time_index().FirstSince(since_us));
    before = std::max(before, young);
  }
  if (before == head.start.position || limits.passes_cursors != 0) return DueTrim{before};
  ASSIGN_OR_RETURN(const std::optional<Cursor> cursor, log.FirstCursor());
  if (!cursor.has_value() || cursor->position >= before) return DueTrim{before};
  return DueTrim{cursor->position, cursor->name};
}

bool LacksRetentionVolume(const Head& head) {
  return HasLimit(head.retention) && head.retention_volume == VolumeId();
}

absl::Status Retain(LogSpace* space, RecordLog* log, VolumeId id, int64_t now_us) {
  if (Head head = log->head(); LacksRetentionVolume(head)) {
    head.retention_volume = id;
    RETURN_IF_ERROR(log->SetHead(head));
  }
  ASSIGN_OR_RETURN(const DueTrim due, FindDueTrim(space, *log, id, now_us));
  return log->Trim(due.before, log->head().retention.passes_cursors != 0);
}

}  // namespace sextant::records

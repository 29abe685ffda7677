// See recovery_wal.h.
#include "postgres/recovery_wal.h"

#include "common/base/status.h"
#include "common/base/text.h"
#include "postgres/core/settings.h"

namespace sextant::postgres {

RecoveryWal::RecoveryWal(DataFolder* folder, const RestorePlan* plan)
    : folder_(folder),
      plan_(*plan),
      segment_bytes_(plan->generation.segment_bytes),
      first_(SegmentStart(plan->backup.start, segment_bytes_)),
      next_(first_),
      decoder_(segment_bytes_, first_) {}

absl::StatusOr<bool> RecoveryWal::Add(WalLsn lsn, std::string_view bytes) {
  if (lsn != next_)
    return absl::DataLossError(Text("the stored WAL has a gap at ", LsnText(next_)));
  RETURN_IF_ERROR(Write(bytes));
  obstacle_.Update(
      decoder_.Feed(bytes, [this](const WalRecord& record) { return Take(record); }).status());
  if (obstacle_.ok()) return !has_reached_target_;
  return absl::DataLossError(
      Text("PostgreSQL could not replay the stored WAL: ", obstacle_.message(),
           ". To restore the state before that, add ", "--as-of ", LsnText(end_)));
}

absl::Status RecoveryWal::Finish(const Generation& generation, Timeline new_timeline) {
  if (end_ < plan_.backup.end) {
    return absl::DataLossError(Text("the stored WAL has a gap at ", LsnText(next_)));
  }
  if (const uint64_t offset = end_ % segment_bytes_; offset != 0) {
    RETURN_IF_ERROR(folder_->ZeroFrom(SegmentPath(end_), offset));
  }
  std::string list;
  for (WalLsn lsn = first_; lsn < end_; lsn += segment_bytes_) {
    list += SegmentFileName(plan_.history, lsn, segment_bytes_) + "\n";
  }
  // PostgreSQL takes the first timeline after the target for which it finds no history file.
  for (Timeline timeline = 2; timeline < new_timeline; ++timeline) {
    list += HistoryFileName(timeline) + "\n";
    RETURN_IF_ERROR(folder_->Write(Text(kRecoveryFolder, "/", HistoryFileName(timeline)),
                                   HistoryFile(HistoryOf(generation, timeline))));
  }
  return folder_->Write(Text(kRecoveryFolder, "/", kRecoveryListFile), list);
}

std::string RecoveryWal::SegmentPath(WalLsn lsn) const {
  return Text(kRecoveryFolder, "/", SegmentFileName(plan_.history, lsn, segment_bytes_));
}

absl::Status RecoveryWal::Write(std::string_view bytes) {
  while (!bytes.empty()) {
    const uint64_t offset = next_ % segment_bytes_;
    if (offset == 0) {
      RETURN_IF_ERROR(folder_->AddFile(SegmentPath(next_)));
      RETURN_IF_ERROR(folder_->file().Truncate(segment_bytes_));
    }
    const std::string_view part = bytes.substr(0, segment_bytes_ - offset);
    RETURN_IF_ERROR(folder_->file().WriteAt(offset, part));
    bytes.remove_prefix(part.size());
    next_ += part.size();
  }
  return absl::OkStatus();
}

bool RecoveryWal::Take(const WalRecord& record) {
  // Whatever the clocks say, the replay must pass the end of the backup, and the last fork.
  const bool may_end = end_ >= plan_.backup.end && end_ > plan_.history.back().begin;
  has_reached_target_ = may_end && plan_.target.Excludes(record);
  if (has_reached_target_) return false;
  if (record.kind == WalRecord::kMinimalLevel && record.start >= plan_.backup.start) {
    obstacle_ = absl::DataLossError(
        Text("the server ran with wal_level=minimal from ", LsnText(record.start)));
    return false;
  }
  if (!may_end || plan_.target.MayEndAfter(record)) end_ = record.end;
  if (record.kind == WalRecord::kCommit) last_commit_ = record.time;
  has_reached_target_ = end_ >= plan_.target.lsn.value_or(UINT64_MAX);
  return !has_reached_target_;
}

}  // namespace sextant::postgres

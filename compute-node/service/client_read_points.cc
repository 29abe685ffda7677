// See client_read_points.h.
#include "compute-node/service/client_read_points.h"

#include "common/base/check.h"
#include "common/base/status.h"
#include "compute-node/volume/log_tail.h"

namespace sextant::server {

absl::StatusOr<std::unique_ptr<compute::ReadView>> ClientReadPoints::Open(Lsn read_point) {
  ASSIGN_OR_RETURN(std::unique_ptr<compute::ReadView> view, volume_.OpenView(read_point));
  const Lsn vdl = volume_.vdl();
  // What is not durable is shown to nobody outside this process.
  if (read_point > vdl) return absl::OutOfRangeError("the read point is not durable yet");
  if (read_point == vdl || IsHeld(read_point)) return view;
  ASSIGN_OR_RETURN(const Lsn commit, volume_.AsOfLsn(read_point));
  if (commit != read_point) return compute::NotACommit(read_point);
  return view;
}

bool ClientReadPoints::NeedsLog(Lsn read_point) {
  return writer_ != nullptr && read_point < volume_.vdl() && !IsHeld(read_point) &&
         !volume_.AsOfLsn(read_point).ok();
}

absl::StatusOr<std::unique_ptr<compute::ReadView>> ClientReadPoints::OpenWithLog(Lsn read_point) {
  if (!NeedsLog(read_point)) return Open(read_point);
  ASSIGN_OR_RETURN(std::unique_ptr<compute::ReadView> view, volume_.OpenView(read_point));
  compute::LogTail tail(writer_, read_point);
  RETURN_IF_ERROR(tail.BeginAtCommit());
  if (tail.position() != read_point) return compute::NotACommit(read_point);
  return view;
}

void ClientReadPoints::AddHold(Lsn read_point) {
  const std::lock_guard lock(mutex_);
  held_.insert(read_point);
}

void ClientReadPoints::RemoveHold(Lsn read_point) {
  const std::lock_guard lock(mutex_);
  const auto hold = held_.find(read_point);
  SEXTANT_CHECK(hold != held_.end());
  held_.erase(hold);
}

bool ClientReadPoints::IsHeld(Lsn read_point) {
  const std::lock_guard lock(mutex_);
  return held_.contains(read_point);
}

}  // namespace sextant::server

// DiskQuota: the free space of a disk on which the node's user or group has a quota.
//
// statvfs(2) does not show such a quota, and containers and the systemd units forbid quotactl(2).
// So once the quota has refused a write, the node measures it: it writes a scratch file until that
// fails too. What the disk then still reports as free is out of its reach.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "common/run/periodic_task.h"

namespace sextant::storage {

class DiskQuota {
 public:
  // Remembers whether a quota has caused the error, also across an exec().
  static void NoteError(const absl::Status& error);
  static bool WasExceeded();

  // Measures at once, and again from time to time, because the quota may be raised.
  explicit DiskQuota(std::string directory);

  // Any thread may call it.
  uint64_t FreeBytes() const;

 private:
  absl::Duration Measure();

  const std::string directory_;
  std::atomic<uint64_t> out_of_reach_ = 0;
  run::PeriodicTask task_;
};

}  // namespace sextant::storage

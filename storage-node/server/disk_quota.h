// DiskQuota: the free space of a disk on which the node's user or group has a quota.
//
// statvfs(2) does not show such a quota, and containers and the systemd units forbid quotactl(2).
// So once the quota has refused a write, the node measures it: it writes a scratch file until that
// fails too. What the disk then still reports as free is out of its reach.
//
// By then, batches have taken the reserve that deleting needs. So until then a nameless file holds
// that space, and the restart after the refusal frees it.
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
  // Holds the space until the process ends. It does nothing on a disk that is short of space, or
  // whose file system cannot allocate without writing.
  static void HoldReserve(const std::string& directory, uint64_t bytes);

  // Measures at once, and again from time to time, because the quota may be raised.
  DiskQuota(std::string directory, uint64_t reserve_bytes);

  // Any thread may call it.
  uint64_t FreeBytes() const;

 private:
  absl::Duration Measure();

  const std::string directory_;
  const uint64_t reserve_bytes_;
  std::atomic<uint64_t> out_of_reach_ = 0;
  run::PeriodicTask task_;
};

}  // namespace sextant::storage

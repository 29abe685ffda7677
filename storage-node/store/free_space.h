// FreeSpace knows how many bytes a store can still write, and holds space in reserve for the day
// when there are none. DiskRoom decides what those bytes are spent on.
//
// The limit is the disk, or a quota of the node's user or group. statvfs(2) does not show such a
// quota, and containers and the systemd units forbid quotactl(2). So the node learns of it from a
// refused write, and from then on counts its own files against it.
//
// Other files may share the quota, and it may be raised. The node therefore measures it again, by
// filling a scratch file, from time to time and when others have taken much of the disk. That uses
// the quota up for a moment, so the nodes of a disk take turns, and a refused write of any node is
// repeated before it counts as a lack of space.
//
// Two files hold space. The ballast is small and outlasts a restart, so that a store can open on a
// disk that others have filled. The other one has no name, and keeps the space for deleting rows
// until a quota is known, because batches cannot be refused in time before that.
//
// Thread-safety: any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>

#include "common/base/instant.h"
#include "common/file/file.h"
#include "common/file/quota.h"
#include "common/run/periodic_task.h"
#include "storage-node/store/quota_sharers.h"
#include "storage-node/store/rocksdb_store.h"

namespace sextant::storage {

// It suffices for RocksDB to open (a manifest and its options), and for promises.
inline constexpr uint64_t kBallastBytes = 4ull << 20;

class FreeSpace final : public file::QuotaHandler {
 public:
  explicit FreeSpace(RocksDbStoreOptions options);
  ~FreeSpace();

  uint64_t Bytes() const;

  void HoldBallast();
  // Frees all that is held. Returns whether it had the ballast.
  bool GiveAway();
  bool has_ballast() const { return has_ballast_; }

  // Makes it the quota handler of the process. The store must write through QuotaEnv().
  void WatchQuota();
  // Takes the nameless file. The store's directory must exist.
  void HoldReserve();
  bool AwaitSpace(int* refusals) override;

 private:
  static constexpr uint64_t kNoQuota = UINT64_MAX;

  uint64_t DiskBytes() const;
  uint64_t QuotaBytes() const;
  // The quota leaves `free` bytes, and the nameless file is added to them.
  void NoteQuota(uint64_t free);
  absl::Duration Step();
  uint64_t Probe();

  const RocksDbStoreOptions options_;
  rocksdb::Env* const env_;
  std::mutex ballast_mutex_, reserve_mutex_;
  std::atomic<bool> has_ballast_ = false;
  file::File reserve_;
  // The bytes that the node's files may have, and those that they have.
  std::atomic<uint64_t> quota_ = kNoQuota, used_ = 0;
  std::atomic<uint64_t> used_when_measured_ = 0, other_sharers_ = 0;
  std::atomic<uint64_t> probed_ = 0;       // The scratch file has this size now.
  std::atomic<bool> was_refused_ = false;  // A quota that is still unknown has refused a write.
  // Of the task's thread: the disk's bytes that others had left at the last measurement.
  uint64_t left_by_others_ = 0;
  Instant rested_at_ = Instant::Min();     // The interval until the next one counts from then.
  std::optional<Instant> turn_missed_at_;  // Others have had the turn to measure since then.
  QuotaSharers sharers_;
  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace sextant::storage

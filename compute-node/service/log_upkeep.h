// LogUpkeep: the background work on record logs. It reads their summary for the status, and on the
// writer it applies their retention and frees the pages of trimmed records. Internal to server/.
//
// Thread-safe. Its work keeps the backend, so it ends before the backend does.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <utility>

#include "common/run/worker_pool.h"
#include "compute-node/service/unary_call.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::server {

class LogUpkeep {
 public:
  // `pool` is called only for a raw volume.
  explicit LogUpkeep(std::function<run::WorkerPool&()> pool) : pool_(std::move(pool)) {}

  // Begins the work that is due, and does not wait for it. `use`: the backend, or why there is
  // none.
  void Tick(absl::StatusOr<VolumeUse> use);
  // As of the last tick. nullopt: the volume is not known to be raw.
  std::optional<v1::RawVolumeProgress> summary() const;

 private:
  void Look(const SharedUse& use);
  void NoteTrouble(const absl::Status& trouble);
  // Blocks.
  absl::Status Retain(VolumeBackend* backend);
  void Reclaim(const SharedUse& use);

  const std::function<run::WorkerPool&()> pool_;
  std::atomic<bool> is_looking_{false};
  std::atomic<bool> is_reclaiming_{false};
  std::atomic<bool> has_trimmed_pages_{false};  // as of the summary
  std::atomic<bool> has_retention_{false};      // likewise
  std::atomic<bool> is_retaining_{false};
  uint64_t next_bucket_ = 0;  // of the catalog, for Retain
  mutable std::mutex mutex_;
  std::optional<v1::RawVolumeProgress> summary_;
};

}  // namespace sextant::server

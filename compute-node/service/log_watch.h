// LogWatch: wakes the consumers of a log when it changes. Internal to server/.
//
// All consumers share one wait for the next commit, whose redo names the logs that have changed. So
// an idle consumer has no thread, and the commits of other logs cost it nothing.
//
// Thread-safe. It is owned by a shared_ptr, and keeps the backend while it lives.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "common/run/worker_pool.h"
#include "compute-node/service/volume_backend.h"

namespace sextant::server {

class LogWatch : public std::enable_shared_from_this<LogWatch> {
 public:
  // `pool` outlives the backend.
  LogWatch(VolumeUse use, run::WorkerPool* pool) : use_(std::move(use)), pool_(*pool) {}

  VolumeBackend& backend() const { return *use_; }
  run::WorkerPool& pool() const { return pool_; }

  // Calls `wake` once, when the page may have changed after `seen` or the volume has failed. It may
  // do so inside the call.
  void Await(PageNo page, Lsn seen, const void* consumer, std::function<void()> wake);
  void Forget(PageNo page, const void* consumer);

 private:
  void WaitForCommit(Lsn after);
  void WakeConsumers(const absl::Status& waited);
  // nullopt: the redo is not in memory.
  std::optional<std::vector<PageNo>> PagesChangedAfter(Lsn after) const;

  const VolumeUse use_;
  run::WorkerPool& pool_;

  std::mutex mutex_;  // of what follows
  std::map<PageNo, std::map<const void*, std::function<void()>>> waiting_;
  bool is_watching_ = false;
  Lsn seen_;  // while it watches: the commits up to here have woken their consumers
};

}  // namespace sextant::server

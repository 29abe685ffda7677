// PageChannel: page reads of compute nodes, as calls on a channel (common/channel/calls.h).
//
// Its thread never syncs, so no read waits for a commit. The thread answers small reads itself
// while they are fast, and the answers of one round share a write. Workers take scans, and all
// reads while the disk is slow. Small reads have workers of their own, so no scan delays them.
// Internal to server/.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>

#include "common/channel/calls.h"
#include "common/channel/loop.h"
#include "common/run/worker_pool.h"
#include "storage-node/server/storage_node.h"

namespace sextant::storage {

class PageChannel {
 public:
  // Beyond `max_queued_reads` that wait for a worker, reads get RESOURCE_EXHAUSTED.
  PageChannel(StorageNode* node, int worker_threads, size_t max_queued_reads);

  // Takes a connection over from the loop on which its hello has just come, and answers the hello.
  absl::Status Take(channel::Connection* connection);
  // Ends all connections. The loop that calls Take must have ended.
  void EndAll();
  size_t open_connections();

 private:
  absl::Status TakeRequest(channel::Connection* connection, const channel::Frame& frame);
  void Answer(channel::Connection* connection, channel::CallId id,
              const protocol::ReadPagesRequest& request);
  void NoteDuration(absl::Duration took);

  StorageNode& node_;
  std::atomic<int64_t> mean_read_ns_{0};  // of small reads
  run::WorkerPool small_reads_, bulk_reads_;
  std::mutex mutex_;
  std::unique_ptr<channel::Loop> loop_;  // guarded by mutex_; null: it is over
};

}  // namespace sextant::storage

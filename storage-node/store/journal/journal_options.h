// The sizes of the journal, and what it counts.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "storage-node/scheduler/scheduler.h"

namespace sextant::storage {

struct JournalCounters {
  std::atomic<uint64_t> frames = 0;
  std::atomic<uint64_t> bypasses = 0;     // commits with batches that went to the backing store
  std::atomic<uint64_t> moved_bytes = 0;  // of batches
  std::atomic<uint64_t> file_bytes = 0;   // of all files, at present
};

struct JournalOptions {
  uint64_t file_bytes = 4ull << 20;    // a multiple of the sector size
  size_t max_files = 64;               // 0: the journal is only emptied
  uint64_t cache_bytes = 32ull << 20;  // of the newest batches, besides those of writable files
  std::shared_ptr<JournalCounters> counters = std::make_shared<JournalCounters>();
  std::shared_ptr<Scheduler> scheduler = std::make_shared<Scheduler>();
  // A stop leaves a larger journal in place, because a service manager would not wait for the move.
  uint64_t most_bytes_at_stop = 256ull << 20;

  // A larger frame could leave most of a file unused.
  uint64_t max_frame_bytes() const { return file_bytes / 2; }
};

}  // namespace sextant::storage

// The sizes of the journal, and what it counts.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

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

  // A larger commit gains little from the journal: its bytes cost more than its sync.
  static constexpr uint64_t kMaxFrameBytes = 256 << 10;
  uint64_t max_frame_bytes() const { return std::min(kMaxFrameBytes, file_bytes / 2); }
};

}  // namespace sextant::storage

// ParallelReads: keeps several reads of one request at the disk. Internal to store/.
//
// Reads that the kernel's cache answers are cheapest on one thread. So helpers join only once the
// caller has slept for a good part of its reads. All requests share the same helpers.
//
// Thread-safety: any thread.
#pragma once

#include <cstddef>
#include <functional>
#include <mutex>
#include <optional>

#include "common/run/worker_pool.h"

namespace sextant::storage {

class ParallelReads {
 public:
  // Calls `read` once for each index below `count`, and returns when all calls have.
  void Run(size_t count, const std::function<void(size_t)>& read);

 private:
  void RunWithHelpers(size_t first, size_t end, const std::function<void(size_t)>& read);

  std::once_flag started_;
  std::optional<run::WorkerPool> helpers_;
};

}  // namespace sextant::storage

// Keeps large requests off the event loop.
//
// An event loop's thread serves thousands of clients, so it parses and translates only small
// requests, for which a hand-off would cost more than the work. Larger ones go to its workers.
#pragma once

#include <cstddef>
#include <utility>

#include "common/run/worker_pool.h"

namespace sextant::frontend {

inline constexpr size_t kMaxInlineBytes = 16 << 10;

// The workers of the event loop that this thread runs; null on all other threads.
inline thread_local run::WorkerPool* workers_of_loop = nullptr;

// Does `work`, whose cost grows with `bytes`: at once, or on a worker if it would stall a loop.
template <typename Work>
void OffloadIfLarge(size_t bytes, Work work) {
  if (bytes <= kMaxInlineBytes || workers_of_loop == nullptr) return work();
  workers_of_loop->Post(std::move(work));
}

}  // namespace sextant::frontend

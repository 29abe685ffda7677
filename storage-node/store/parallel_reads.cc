// See parallel_reads.h.
#include "storage-node/store/parallel_reads.h"

#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <bit>
#include <memory>

#include "common/run/outcome.h"

namespace sextant::storage {
namespace {

constexpr size_t kReadHelpers = 16;
// An event loop answers such a request itself, and must not wait for other threads.
constexpr size_t kMostReadsOfALoop = 4;
constexpr size_t kLeastSleeps = 2, kReadsPerSleep = 8;

size_t SleepsOfThisThread() {
  rusage usage{};
  ::getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_nvcsw;
}

}  // namespace

void ParallelReads::Run(size_t count, const std::function<void(size_t)>& read) {
  const bool may_share = count > kMostReadsOfALoop;
  const size_t slept = may_share ? SleepsOfThisThread() : 0;
  for (size_t done = 0; done < count; ++done) {
    if (may_share && done >= kLeastSleeps && std::has_single_bit(done) &&
        SleepsOfThisThread() - slept >= std::max(kLeastSleeps, done / kReadsPerSleep)) {
      return RunWithHelpers(done, count, read);
    }
    read(done);
  }
}

void ParallelReads::RunWithHelpers(size_t first, size_t end,
                                   const std::function<void(size_t)>& read) {
  struct Indexes {
    std::atomic<size_t> next, done;
  };
  const auto indexes = std::make_shared<Indexes>(first, first);
  const run::Outcome<bool> finished;
  // A helper that comes late finds no index, and so does not touch `read`.
  const auto work = [indexes, end, finished, &read] {
    for (size_t index = indexes->next++; index < end; index = indexes->next++) {
      read(index);
      if (++indexes->done == end) finished.Set(true);
    }
  };
  std::call_once(started_,
                 [this] { helpers_.emplace("read-helpers", kReadHelpers, kReadHelpers); });
  for (size_t i = std::min(kReadHelpers, end - first - 1); i > 0; --i) helpers_->TryPost(work);
  work();
  finished.Take();
}

}  // namespace sextant::storage

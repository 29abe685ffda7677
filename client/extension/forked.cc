// See forked.h.
#include "client/extension/forked.h"

#include <pthread.h>

#include <atomic>
#include <mutex>

namespace sextant::extension {
namespace {

std::atomic<bool> is_forked{false};

}  // namespace

void NoteConnecting() {
  static std::once_flag once;
  std::call_once(once, [] { pthread_atfork(nullptr, nullptr, [] { is_forked = true; }); });
}

bool IsForked() { return is_forked.load(std::memory_order_relaxed); }

absl::Status ForkedError() {
  return absl::FailedPreconditionError(
      "this process was forked from one that had already opened a Sextant database, which works "
      "only in the parent process: open it only after the fork, or start a new program");
}

}  // namespace sextant::extension

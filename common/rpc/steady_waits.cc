// See steady_waits.h. The semaphore is a futex that counts the posts.
#include "common/rpc/steady_waits.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdint>

#include "absl/synchronization/internal/create_thread_identity.h"
#include "absl/synchronization/internal/per_thread_sem.h"
#include "absl/time/clock.h"

namespace sextant::rpc {
namespace {

// Abseil reserves this space for the semaphore, and begins it with a count of 0.
std::atomic<int32_t>& PostsTo(absl::base_internal::ThreadIdentity* thread) {
  return *reinterpret_cast<std::atomic<int32_t>*>(&thread->waiter_state);
}

absl::Duration SteadyUptime() {
  return absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
}

// Returns false if no post comes within `timeout`, which may be infinite.
bool TakePost(std::atomic<int32_t>& posts, absl::Duration timeout) {
  const bool is_timed = timeout != absl::InfiniteDuration();
  const absl::Duration end = is_timed ? SteadyUptime() + timeout : timeout;
  const timespec until = absl::ToTimespec(end);
  // Only this thread takes posts, so the count cannot fall in between.
  while (posts.load(std::memory_order_relaxed) == 0) {
    if (is_timed && SteadyUptime() >= end) return false;
    syscall(SYS_futex, &posts, FUTEX_WAIT_BITSET_PRIVATE, 0, is_timed ? &until : nullptr, nullptr,
            FUTEX_BITSET_MATCH_ANY);
  }
  posts.fetch_sub(1, std::memory_order_acquire);
  return true;
}

}  // namespace

void LinkSteadyWaits() {}

}  // namespace sextant::rpc

// The definitions below are weak, so a program that links the client library can bring its own.

// Abseil's own version extrapolates from the cycle counter, and misses a step for two seconds. gRPC
// reads the kernel's clock, so each deadline of those seconds would be wrong by the whole step.
[[gnu::weak]] absl::Time absl::Now() { return absl::FromChrono(std::chrono::system_clock::now()); }

extern "C" {

[[gnu::weak, gnu::visibility("default")]] void ABSL_INTERNAL_C_SYMBOL(AbslInternalPerThreadSemPost)(
    absl::base_internal::ThreadIdentity* identity) {
  std::atomic<int32_t>& posts = sextant::rpc::PostsTo(identity);
  if (posts.fetch_add(1, std::memory_order_release) != 0) return;
  syscall(SYS_futex, &posts, FUTEX_WAKE_PRIVATE, 1);
}

[[gnu::weak, gnu::visibility("default")]] bool ABSL_INTERNAL_C_SYMBOL(AbslInternalPerThreadSemWait)(
    absl::synchronization_internal::KernelTimeout t) {
  const absl::Duration timeout = t.has_timeout()
                                     ? absl::TimeFromTimespec(t.MakeAbsTimespec()) - absl::Now()
                                     : absl::InfiniteDuration();
  auto* const thread = absl::synchronization_internal::GetOrCreateCurrentThreadIdentity();
  return sextant::rpc::TakePost(sextant::rpc::PostsTo(thread), timeout);
}

}  // extern "C"

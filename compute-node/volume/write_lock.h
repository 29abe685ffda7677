// WriteLock: the right to append to a volume. It has one holder at a time, and is granted in the
// order of the requests.
//
// PageVolume needs its appends serialized. SQL sessions, VolumeService and background tasks all use
// this one lock, so none can starve another. A holder reads head pages, appends, and releases the
// lock without waiting for durability. A waiter leaves a callback and occupies no thread.
//
// Thread-safety: all methods from any thread. A guard may be moved to and released on any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "compute-node/volume/write_progress.h"

namespace sextant::compute {

class WriteLock {
  class State;

 public:
  // Holds the lock until it is released or destroyed. It may outlive the lock.
  class Guard {
   public:
    Guard() = default;
    Guard(Guard&& other) noexcept = default;
    Guard& operator=(Guard&& other) noexcept;
    ~Guard() { Release(); }

    // False if the guard is default-constructed, moved from or released.
    bool is_held() const { return state_ != nullptr; }
    // Passes the lock to the next waiter, whose callback may run inside this call.
    void Release();

   private:
    friend class State;
    explicit Guard(std::shared_ptr<State> state) : state_(std::move(state)) {}
    std::shared_ptr<State> state_;
  };

  // Called once. DEADLINE_EXCEEDED: the wait was too long. RESOURCE_EXHAUSTED: too many wait
  // already. UNAVAILABLE: the lock was shut down. It runs inside Acquire, inside a release or on
  // the timer's thread, with no mutex held, and must hand real work to an executor. It may drop the
  // guard, which passes the lock on.
  using Granted = std::function<void(absl::StatusOr<Guard>)>;
  // Returns how much of a wait so far does not count against its timeout. It runs on the timer's
  // thread, under the lock's mutex.
  using Excused = std::function<absl::Duration()>;

  explicit WriteLock(size_t max_waiting = 65536);
  ~WriteLock();  // Shutdown()
  WriteLock(const WriteLock&) = delete;
  WriteLock& operator=(const WriteLock&) = delete;

  // --- for those who write
  // Grants the lock at once if it is free and nobody waits.
  void Acquire(absl::Duration timeout, Granted granted, Excused excused = nullptr);
  // The same, blocking: for callers with a thread of their own.
  absl::StatusOr<Guard> AcquireBlocking(absl::Duration timeout);
  // Only the holder reports to it. It takes no mutex.
  WriteProgress& progress();
  // How long the holder has had the lock; zero if it is free.
  absl::Duration held_time() const;
  // The number of waiters, without the holder.
  size_t waiting() const;
  // Counts the callers that are about to ask for the lock, for those who group commits.
  void AddExpected(int count) { expected_.fetch_add(count, std::memory_order_relaxed); }
  size_t waiting_or_expected() const {
    return waiting() + expected_.load(std::memory_order_relaxed);
  }

  // --- for the owner
  // Refuses all waiters and all later requests with UNAVAILABLE. The holder keeps the lock.
  void Shutdown();
  // After Shutdown: waits until the holder has released the lock. False: not within `timeout`.
  bool AwaitFree(absl::Duration timeout);

 private:
  std::shared_ptr<State> state_;
  std::atomic<int> expected_{0};
};

}  // namespace sextant::compute

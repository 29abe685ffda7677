// See worker_pool.h.
#include "common/run/worker_pool.h"

#include <algorithm>
#include <system_error>
#include <thread>
#include <utility>

#include "common/base/check.h"
#include "common/run/process_limits.h"
#include "common/run/watchdog.h"

namespace sextant::run {
namespace {

// Work that has taken so long gives up its place. Nearly all is done in less than one.
constexpr absl::Duration kLong = absl::Milliseconds(20);
// Between two looks at a queue that no worker is free for.
constexpr absl::Duration kBetweenChecks = absl::Milliseconds(5);
constexpr Instant kNever = Instant::Max();
constexpr unsigned kLeastThreads = 8;

}  // namespace

int ThreadCount(int wanted) {
  if (wanted > 0) return wanted;
  return static_cast<int>(std::max(kLeastThreads, 4 * ProcessorLimit()));
}

WorkerPool::WorkerPool(const char* name, int threads, size_t max_queued)
    : name_(name), max_queued_(max_queued) {
  std::lock_guard lock(mutex_);
  for (int i = 0; i < std::max(threads, 1); ++i) {
    SEXTANT_CHECK(StartWorkerLocked()) << "no thread for the pool";
  }
  timer_ = Thread("pool-timer", [this] { RunTimer(); });
}

WorkerPool::~WorkerPool() {
  Stop();
  while (posting_.load(std::memory_order_acquire) != 0) std::this_thread::yield();
}

bool WorkerPool::Enqueue(Work work, Instant limit, size_t max_queued) {
  // Counted, for the work may be what lets the pool be destroyed while this thread still notifies;
  // notified without the lock, so that who wakes does not at once wait for it.
  posting_.fetch_add(1, std::memory_order_relaxed);
  bool is_taken, must_wake;
  {
    std::lock_guard lock(mutex_);
    is_taken = queue_.size() < max_queued;
    if (is_taken) queue_.push_back({std::move(work), limit});
    must_wake = ShouldWakeLocked();
  }
  if (must_wake) work_arrived_.notify_one();
  posting_.fetch_sub(1, std::memory_order_release);
  return is_taken;
}

bool WorkerPool::ShouldWakeLocked() {
  if (queue_.empty()) return false;
  if (idle_ == 0 && next_check_ == kNever) {
    next_check_ = Now() + kBetweenChecks;
    timer_changed_.notify_one();
  }
  if (idle_ == 0 || is_waking_) return false;
  is_waking_ = true;
  return true;
}

void WorkerPool::After(absl::Duration delay, Work work) {
  const Instant when = Now() + delay;
  std::lock_guard lock(mutex_);
  timers_.emplace(when, std::move(work));
  timer_changed_.notify_one();
}

size_t WorkerPool::delayed() const {
  std::lock_guard lock(mutex_);
  return timers_.size();
}

size_t WorkerPool::threads() const {
  std::lock_guard lock(mutex_);
  return workers_.size();
}

void WorkerPool::Stop() {
  Workers workers;
  Thread retired, timer;
  {
    std::lock_guard lock(mutex_);
    is_stopping_ = true;  // from here on no worker is started, and none retires
    workers.swap(workers_);
    std::swap(retired, retired_);
    std::swap(timer, timer_);
  }
  work_arrived_.notify_all();
  timer_changed_.notify_all();
  for (Worker& worker : workers) worker.thread.join();
  for (Thread* thread : {&retired, &timer}) {
    if (thread->joinable()) thread->join();
  }
}

// The thread waits for the lock, and so until its place is complete.
bool WorkerPool::StartWorkerLocked() {
  const auto place = workers_.emplace(workers_.end());
  try {
    place->thread = Thread(name_, [this, place] { RunWorker(place); });
    return true;
  } catch (const std::system_error&) {  // the process has as many as it may
    workers_.erase(place);
    return false;
  }
}

void WorkerPool::RunWorker(Workers::iterator self) {
  std::unique_lock lock(mutex_);
  for (;;) {
    while (queue_.empty() && !is_stopping_) {
      ++idle_;
      work_arrived_.wait(lock);
      --idle_;
      is_waking_ = false;
    }
    if (queue_.empty()) return;
    Work work = std::move(queue_.front().work);
    queue_.pop_front();
    ++taken_;
    self->busy_since = Now();
    const bool must_wake = ShouldWakeLocked();
    lock.unlock();
    if (must_wake) work_arrived_.notify_one();
    work();
    work = nullptr;  // what it holds on to goes before the lock is taken
    lock.lock();
    if (self->has_given_way && !is_stopping_) break;
    self->busy_since = kNever;
  }
  // Who ends joins the one that ended before it; Stop joins the last.
  Thread before = std::exchange(retired_, std::move(self->thread));
  workers_.erase(self);
  lock.unlock();
  if (before.joinable()) before.join();
}

void WorkerPool::RelieveLocked(Instant now) {
  next_check_ = queue_.empty() ? kNever : now + kBetweenChecks;
  std::stable_partition(queue_.begin(), queue_.end(),
                        [now](const Waiting& waiting) { return waiting.limit <= now; });
  if (idle_ > 0 || max_queued_ != kNoQueueLimit) return;
  for (Worker& worker : workers_) {  // those that are started are appended, and idle
    const bool is_long = now >= worker.busy_since + kLong;
    if (!is_long || worker.has_given_way || !StartWorkerLocked()) continue;
    worker.has_given_way = true;
  }
}

// Work may take any time, so a pool is stuck only if work waits although a worker is idle.
void WorkerPool::RunTimer() {
  const Watched watched(Task::kPool, name_);
  uint64_t seen_taken = 0;
  std::unique_lock lock(mutex_);
  while (!is_stopping_) {
    if (std::exchange(seen_taken, taken_) != taken_ || queue_.empty() || idle_ == 0) watched.Beat();
    const Instant now = Now();
    if (next_check_ <= now) RelieveLocked(now);
    const auto first = timers_.begin();
    if (first != timers_.end() && first->first <= now) {
      queue_.push_back({std::move(first->second), /*.limit=*/first->first});
      timers_.erase(first);
      if (ShouldWakeLocked()) work_arrived_.notify_one();
      continue;
    }
    const Instant next = first == timers_.end() ? next_check_ : std::min(first->first, next_check_);
    timer_changed_.wait_until(lock, std::min(next, watched.NextBeat()));
  }
}

}  // namespace sextant::run

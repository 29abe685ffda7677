// WorkerPool: threads that run posted work, and a timer that hands them work later.
//
// Work may take long: a statement that computes, a page that does not come, a large rollback. It
// never keeps others waiting: when all workers are busy, each whose work has taken long gives its
// place to a new thread, and ends with its work. So there are as many threads as the pool was made
// with, and one for each piece of long work.
//
// A pool with a queue limit starts no further threads. It refuses work instead, which suits work
// that waits for a shared resource such as a disk.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <utility>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/run/thread.h"

namespace sextant::run {

// What --sql-threads means. 0: four per core, at least eight.
int ThreadCount(int wanted);

class WorkerPool {
 public:
  using Work = std::function<void()>;

  static constexpr size_t kNoQueueLimit = SIZE_MAX;

  // Starts at least one thread. `name` names the threads, and must outlive the pool.
  WorkerPool(const char* name, int threads, size_t max_queued = kNoQueueLimit);
  ~WorkerPool();  // Stop()
  WorkerPool(const WorkerPool&) = delete;

  // First come, first served; but what still waits at its `limit` goes first, for it wants to be
  // told.
  void Post(Work work, Instant limit = Instant::Max()) {
    Enqueue(std::move(work), limit, kNoQueueLimit);
  }
  // Like Post, but returns false and drops the work if the queue is at its limit.
  bool TryPost(Work work) { return Enqueue(std::move(work), Instant::Max(), max_queued_); }
  // Posts `work` when `delay` has passed; dropped if the pool stops first.
  void After(absl::Duration delay, Work work);
  // How much waits for its delay to pass.
  size_t delayed() const;
  // That run work now, or wait for some.
  size_t threads() const;
  // Runs what has been posted, then ends the threads. What is posted later is never run.
  void Stop();

 private:
  struct Waiting {
    Work work;
    Instant limit;
  };
  struct Worker {
    Thread thread;
    Instant busy_since = Instant::Max();  // max: idle
    bool has_given_way = false;
  };
  using Workers = std::list<Worker>;

  bool Enqueue(Work work, Instant limit, size_t max_queued);
  // False: the process may have no more threads.
  bool StartWorkerLocked();
  void RunWorker(Workers::iterator self);
  void RunTimer();
  // For a queue that no worker is free for: starts others in the place of those that take long.
  void RelieveLocked(Instant now);
  // Whether the caller has to notify a worker. One at a time is on its way: having taken work, it
  // wakes the next if there is more. So a burst wakes as many as the cores can run, not all, and
  // while work waits and a worker is idle, one is on its way. While none is, the timer looks.
  bool ShouldWakeLocked();

  const char* const name_;
  const size_t max_queued_;
  mutable std::mutex mutex_;
  Condition work_arrived_, timer_changed_;
  std::deque<Waiting> queue_;
  uint64_t taken_ = 0;                   // counts the work that has left the queue
  int idle_ = 0;                         // workers that wait
  bool is_waking_ = false;               // one of them was notified and has not looked yet
  Instant next_check_ = Instant::Max();  // of RelieveLocked; max: none
  std::multimap<Instant, Work> timers_;
  bool is_stopping_ = false;
  std::atomic<int> posting_{0};  // threads inside Post
  Workers workers_;
  Thread retired_;  // the last that ended, for the next to join
  Thread timer_;
};

}  // namespace sextant::run

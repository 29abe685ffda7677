// See timer_queue.h.
#include "common/run/timer_queue.h"

#include <algorithm>
#include <utility>

#include "common/run/clock.h"
#include "common/run/watchdog.h"

namespace sextant::run {

TimerQueue::TimerQueue() : thread_("timers", [this] { Run(); }) {}

TimerQueue::~TimerQueue() {
  Shutdown();
  if (thread_.joinable()) thread_.join();
}

TimerQueue::Id TimerQueue::After(absl::Duration delay, std::function<void()> fn) {
  const Instant due = Now() + delay;
  std::lock_guard lock(mutex_);
  const Id id = next_++;
  if (is_stopping_) return id;
  timers_.emplace(std::pair(due, id), std::move(fn));
  due_.emplace(id, due);
  // Most timers are cancelled. The thread still wakes for them, and then finds the newer ones.
  if (due < sleeps_until_) {
    sleeps_until_ = due;
    wake_.notify_one();
  }
  return id;
}

bool TimerQueue::Cancel(Id id) {
  std::function<void()>
      cancelled;  // destroyed outside the lock: it may own things that use this queue
  std::lock_guard lock(mutex_);
  const auto found = due_.find(id);
  if (found == due_.end()) return false;
  const auto timer = timers_.find({found->second, id});
  cancelled = std::move(timer->second);
  timers_.erase(timer);
  due_.erase(found);
  return true;
}

void TimerQueue::Shutdown() {
  std::map<std::pair<Instant, Id>, std::function<void()>> forgotten;
  {
    std::lock_guard lock(mutex_);
    is_stopping_ = true;
    forgotten.swap(timers_);
    due_.clear();
    wake_.notify_one();
  }
  if (thread_.joinable() && !thread_.IsCurrent()) thread_.join();
}

void TimerQueue::Run() {
  const Watched watched(Task::kThread);
  std::unique_lock lock(mutex_);
  while (!is_stopping_) {
    watched.Beat();
    if (timers_.empty()) {
      sleeps_until_ = Instant::Max();
      wake_.wait_until(lock, watched.NextBeat());
      continue;
    }
    const auto first = timers_.begin();
    if (const Instant due = first->first.first; due > Now()) {
      sleeps_until_ = due;
      wake_.wait_until(lock, std::min(due, watched.NextBeat()));
      continue;
    }
    auto fn = std::move(first->second);
    due_.erase(first->first.second);
    timers_.erase(first);
    lock.unlock();
    const Watched callback(Task::kEventLoop);
    fn();
    fn = nullptr;
    lock.lock();
  }
}

}  // namespace sextant::run

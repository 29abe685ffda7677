// See periodic_task.h.
#include "common/run/periodic_task.h"

#include <utility>

namespace sextant::run {

void PeriodicTask::Start(const char* name, Step step, absl::Duration first_delay) {
  thread_ = Thread(name, [this, step = std::move(step), first = Now() + first_delay] {
    for (Instant due = first; AwaitNextRun(due);) {
      const absl::Duration delay = step();
      due = Now() + delay;
    }
  });
}

void PeriodicTask::WakeNow() {
  if (is_woken_.exchange(true)) return;  // commits call this, so the common case takes no lock
  std::lock_guard lock(mutex_);
  changed_.notify_one();
}

bool PeriodicTask::Sleep(absl::Duration time) {
  std::unique_lock lock(mutex_);
  return !changed_.wait_for(lock, time, [this] { return is_stopping(); });
}

void PeriodicTask::RequestStop() {
  std::lock_guard lock(mutex_);
  if (!is_stopping_.exchange(true)) changed_.notify_one();
}

void PeriodicTask::Stop() {
  RequestStop();
  if (thread_.joinable()) thread_.join();
}

bool PeriodicTask::AwaitNextRun(Instant due) {
  std::unique_lock lock(mutex_);
  changed_.wait_until(lock, due, [this] { return is_stopping_ || is_woken_; });
  is_woken_ = false;  // before the step runs, so that no later call of WakeNow() is lost
  return !is_stopping_;
}

}  // namespace sextant::run

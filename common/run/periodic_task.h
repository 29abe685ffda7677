// PeriodicTask: a background thread that runs one function repeatedly until it is stopped.
//
// Declare it after the members that the function uses, so that it is destroyed before them.
//
// Thread-safety: Start and Stop from the owner; the other methods from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>

#include "absl/time/time.h"
#include "common/run/thread.h"

namespace sextant::run {

class PeriodicTask {
 public:
  // Returns the delay before its next run. An infinite delay lasts until WakeNow().
  using Step = std::function<absl::Duration()>;

  PeriodicTask() = default;
  ~PeriodicTask() { Stop(); }

  // Starts the thread, which is called `name`. Call it at most once.
  void Start(const char* name, Step step, absl::Duration first_delay = absl::ZeroDuration());
  // Ends the current delay. If the step is running, it runs again without a delay.
  void WakeNow();
  // Waits inside a step; WakeNow() does not end this wait. Returns false if the task is stopping.
  bool Sleep(absl::Duration time);

  // No further step begins. Does not wait, so the step may call it too.
  void RequestStop();
  // Also waits for the running step to return.
  void Stop();
  bool is_stopping() const { return is_stopping_; }

 private:
  bool AwaitNextRun(Instant due);

  std::mutex mutex_;
  Condition changed_;
  std::atomic<bool> is_woken_ = false;
  std::atomic<bool> is_stopping_ = false;
  Thread thread_;
};

}  // namespace sextant::run

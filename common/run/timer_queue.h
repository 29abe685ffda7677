// TimerQueue: one thread that calls functions later.
//
// Thread-safety: all methods from any thread, callbacks included. Callbacks run one at a time on
// the timer's thread and must be short.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/run/thread.h"

namespace sextant::run {

class TimerQueue {
 public:
  // Names a timer until it has fired; never 0.
  using Id = uint64_t;

  TimerQueue();
  ~TimerQueue();  // Shutdown()
  TimerQueue(const TimerQueue&) = delete;
  TimerQueue& operator=(const TimerQueue&) = delete;

  // Calls `fn` once, `delay` from now. After Shutdown: never.
  Id After(absl::Duration delay, std::function<void()> fn);
  // True: it had not started and never will. Does not wait for one that has started.
  bool Cancel(Id id);
  // Forgets all timers; no callback runs after it returns, unless it was called from one.
  void Shutdown();

 private:
  void Run();

  std::mutex mutex_;
  Condition wake_;
  std::map<std::pair<Instant, Id>, std::function<void()>> timers_;
  std::map<Id, Instant> due_;  // of exactly those in timers_
  Id next_ = 1;
  Instant sleeps_until_ = Instant::Max();  // the thread looks again by then
  bool is_stopping_ = false;
  Thread thread_;
};

}  // namespace sextant::run

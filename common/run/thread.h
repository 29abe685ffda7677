// Threads and waits of whatever process this is, real or simulated.
//
// Thread and Condition take the place of std::thread and std::condition_variable and have their
// methods, as far as shells need them. Whatever waits does so through them.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/run/clock.h"
#include "common/run/host.h"

namespace sextant::run {

class Condition {
 public:
  Condition() : simulated_(current_host != nullptr ? current_host->MakeCondition() : nullptr) {}

  void notify_one() { simulated_ ? simulated_->Notify(false) : real_.notify_one(); }
  void notify_all() { simulated_ ? simulated_->Notify(true) : real_.notify_all(); }

  void wait(std::unique_lock<std::mutex>& lock) { wait_until(lock, Instant::Max()); }
  template <typename Predicate>
  void wait(std::unique_lock<std::mutex>& lock, Predicate is_over) {
    while (!is_over()) wait(lock);
  }
  // May also return for no reason, as every wait without a predicate.
  void wait_until(std::unique_lock<std::mutex>& lock, Instant deadline);
  // Whether `is_over` holds in the end.
  template <typename Predicate>
  bool wait_until(std::unique_lock<std::mutex>& lock, Instant deadline, Predicate is_over) {
    while (!is_over()) {
      if (Now() >= deadline) return false;
      wait_until(lock, deadline);
    }
    return true;
  }
  void wait_for(std::unique_lock<std::mutex>& lock, absl::Duration time) {
    wait_until(lock, Now() + time);
  }
  template <typename Predicate>
  bool wait_for(std::unique_lock<std::mutex>& lock, absl::Duration time, Predicate is_over) {
    return wait_until(lock, Now() + time, std::move(is_over));
  }

 private:
  const std::unique_ptr<Host::Condition> simulated_;
  std::condition_variable real_;
};

// Sets the name that ps, top and debuggers show for the calling thread. Linux keeps 15 characters.
void NameThisThread(const char* name);

// As std::thread, it must be joined or detached before it is destroyed.
class Thread {
 public:
  Thread() = default;
  // std::system_error: the process may have no more threads.
  explicit Thread(std::function<void()> work);
  // `name` must outlive the thread.
  Thread(const char* name, std::function<void()> work);

  bool joinable() const { return simulated_ != nullptr || real_.joinable(); }
  void join();
  // The work must own all that it uses.
  void detach();
  // Whether this is the thread that asks.
  bool IsCurrent() const;

 private:
  struct Simulated;
  std::shared_ptr<Simulated> simulated_;
  std::thread real_;
};

void Pause(absl::Duration time);

// A lock that its holder may keep while it waits for something, which nobody does with a
// std::mutex: in the simulator all threads of all processes are one.
class TurnLock {
 public:
  void lock();
  void unlock();

 private:
  std::mutex mutex_;
  Condition freed_;
  bool is_held_ = false;
};

}  // namespace sextant::run

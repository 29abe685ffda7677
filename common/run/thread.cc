// See thread.h.
#include "common/run/thread.h"

#include <pthread.h>

#include <ctime>
#include <string>
#include <utility>

#include "common/run/watchdog.h"

namespace sextant::run {

void Condition::wait_until(std::unique_lock<std::mutex>& lock, Instant deadline) {
  if (simulated_) {
    simulated_->WaitUntil(&lock, deadline);
  } else if (deadline == Instant::Max()) {
    CheckMayWait(absl::InfiniteDuration());
    real_.wait(lock);
  } else {
    const absl::Duration left = deadline - Now();
    CheckMayWait(left);
    // Some builds of libstdc++, such as conda-forge's, time their own waits by the wall clock.
    timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    const timespec end = absl::ToTimespec(absl::DurationFromTimespec(now) + left);
    pthread_cond_clockwait(real_.native_handle(), lock.mutex()->native_handle(), CLOCK_MONOTONIC,
                           &end);
  }
}

void NameThisThread(const char* name) {
  constexpr size_t kLongestName = 15;
  if (current_host != nullptr) return;  // all simulated threads share one real thread
  pthread_setname_np(pthread_self(), std::string(name).substr(0, kLongestName).c_str());
}

struct Thread::Simulated {
  std::mutex mutex;
  Condition ended;
  bool is_over = false;
  uint64_t id = 0;  // once it has begun
};

Thread::Thread(std::function<void()> work) {
  if (current_host == nullptr) {
    real_ = std::thread([work = std::move(work)] {
      const Watched watched(Task::kLongWork);  // it may have inherited the name of a thread of gRPC
      work();
    });
    return;
  }
  simulated_ = std::make_shared<Simulated>();
  current_host->Spawn([state = simulated_, work = std::move(work)]() mutable {
    state->id = current_host->ThreadId();
    work();
    work = nullptr;
    std::lock_guard lock(state->mutex);
    state->is_over = true;
    state->ended.notify_all();
  });
}

Thread::Thread(const char* name, std::function<void()> work)
    : Thread([name, work = std::move(work)] {
        NameThisThread(name);
        work();
      }) {}

void Thread::join() {
  if (!simulated_) {
    CheckMayWait(absl::InfiniteDuration());
    return real_.join();
  }
  std::unique_lock lock(simulated_->mutex);
  simulated_->ended.wait(lock, [this] { return simulated_->is_over; });
  lock.unlock();
  simulated_ = nullptr;
}

void Thread::detach() {
  if (!simulated_) return real_.detach();
  simulated_ = nullptr;
}

bool Thread::IsCurrent() const {
  if (simulated_) return current_host != nullptr && simulated_->id == current_host->ThreadId();
  return real_.get_id() == std::this_thread::get_id();
}

void Pause(absl::Duration time) {
  if (current_host == nullptr) {
    CheckMayWait(time);
    return std::this_thread::sleep_for(absl::ToChronoNanoseconds(time));
  }
  std::mutex mutex;
  Condition never;
  std::unique_lock lock(mutex);
  never.wait_for(lock, time, [] { return false; });
}

void TurnLock::lock() {
  std::unique_lock lock(mutex_);
  freed_.wait(lock, [this] { return !is_held_; });
  is_held_ = true;
}

void TurnLock::unlock() {
  std::lock_guard lock(mutex_);
  is_held_ = false;
  freed_.notify_one();
}

}  // namespace sextant::run

// See write_lock.h. One list of waiters, one thread for their deadlines.
#include "compute-node/volume/write_lock.h"

#include <cstdint>
#include <map>
#include <mutex>
#include <utility>

#include "common/run/await.h"

namespace sextant::compute {

// Shared by the lock and its guard, so that the guard may outlive the lock.
class WriteLock::State : public std::enable_shared_from_this<State> {
 public:
  explicit State(size_t max_waiting) : max_waiting_(max_waiting) {}

  void StartTimer() {
    timer_ = run::Thread("write-lock", [this] { RunTimer(); });
  }

  void Acquire(absl::Duration timeout, Granted granted, Excused excused) {
    absl::Status refusal;
    {
      std::lock_guard lock(mutex_);
      if (is_shut_down_) {
        refusal = absl::UnavailableError("this node is shutting down: retry on another");
      } else if (waiters_.size() >= max_waiting_) {
        refusal = absl::ResourceExhaustedError("too many transactions wait to write: retry later");
      } else {
        const uint64_t arrival = next_++;
        const Instant deadline = run::Now() + timeout;
        // A request that finds the lock free is granted in a moment. Waking the timer for it would
        // cost more than the lock does.
        const bool must_wait = is_held_ || !waiters_.empty();
        const auto timer = deadlines_.emplace(deadline, arrival);
        waiters_.emplace(arrival, Waiter{std::move(granted), timer, deadline, std::move(excused)});
        if (must_wait && deadline < timer_sleeps_until_) wake_.notify_one();
      }
    }
    if (!refusal.ok()) return granted(std::move(refusal));
    Dispatch();
  }

  void Release() {
    {
      std::lock_guard lock(mutex_);
      is_held_ = false;
      if (is_shut_down_) freed_.notify_all();
    }
    Dispatch();
  }

  bool AwaitFree(absl::Duration timeout) {
    std::unique_lock lock(mutex_);
    return freed_.wait_for(lock, timeout, [this] { return !is_held_; });
  }

  void Shutdown() {
    std::map<uint64_t, Waiter> refused;
    {
      std::lock_guard lock(mutex_);
      is_shut_down_ = true;
      refused.swap(waiters_);
      deadlines_.clear();
      wake_.notify_one();
    }
    for (auto& [arrival, waiter] : refused) {
      waiter.granted(absl::UnavailableError("this node is shutting down: retry on another"));
    }
    if (timer_.joinable()) timer_.join();
  }

  size_t waiting() const {
    std::lock_guard lock(mutex_);
    return waiters_.size();
  }

  WriteProgress& progress() { return progress_; }

  absl::Duration held_time() const {
    std::lock_guard lock(mutex_);
    return is_held_ ? run::Now() - held_since_ : absl::ZeroDuration();
  }

 private:
  using Deadlines = std::multimap<Instant, uint64_t>;
  struct Waiter {
    Granted granted;
    Deadlines::iterator timer;
    Instant first_deadline;
    Excused excused;
  };

  // Hands the lock to the longest waiter. One thread at a time loops here; a release inside a
  // callback is seen by the loop that called it, so that a chain of quick holders does not nest.
  void Dispatch() {
    std::unique_lock lock(mutex_);
    if (is_dispatching_) return;
    is_dispatching_ = true;
    while (!is_held_ && !waiters_.empty()) {
      auto first = waiters_.begin();
      auto granted = std::move(first->second.granted);
      deadlines_.erase(first->second.timer);
      waiters_.erase(first);
      is_held_ = true;
      held_since_ = run::Now();
      progress_.BeginHold(held_since_);
      lock.unlock();
      granted(Guard(shared_from_this()));
      granted = nullptr;
      lock.lock();
    }
    is_dispatching_ = false;
  }

  void RunTimer() {
    std::unique_lock lock(mutex_);
    while (!is_shut_down_) {
      if (deadlines_.empty()) {
        timer_sleeps_until_ = Instant::Max();
        wake_.wait(lock);
        continue;
      }
      const auto [deadline, arrival] = *deadlines_.begin();
      if (deadline > run::Now()) {
        timer_sleeps_until_ = deadline;
        wake_.wait_until(lock, deadline);
        continue;
      }
      deadlines_.erase(deadlines_.begin());
      Waiter& waiter = waiters_.at(arrival);
      const Instant extended = waiter.excused ? waiter.first_deadline + waiter.excused() : deadline;
      if (extended > run::Now()) {
        waiter.timer = deadlines_.emplace(extended, arrival);
        continue;
      }
      auto late = waiters_.extract(arrival);
      lock.unlock();
      late.mapped().granted(absl::DeadlineExceededError(
          "waited too long for the write lock: another transaction held it; nothing was written"));
      lock.lock();
    }
  }

  const size_t max_waiting_;
  mutable std::mutex mutex_;
  run::Condition wake_, freed_;
  std::map<uint64_t, Waiter> waiters_;           // by arrival
  Deadlines deadlines_;                          // of exactly the waiters
  Instant timer_sleeps_until_ = Instant::Max();  // unless it is awake
  uint64_t next_ = 1;
  WriteProgress progress_;
  Instant held_since_;
  bool is_held_ = false;
  bool is_dispatching_ = false;
  bool is_shut_down_ = false;
  run::Thread timer_;
};

WriteLock::Guard& WriteLock::Guard::operator=(Guard&& other) noexcept {
  if (this != &other) {
    Release();
    state_ = std::move(other.state_);
  }
  return *this;
}

void WriteLock::Guard::Release() {
  if (auto state = std::exchange(state_, nullptr)) state->Release();
}

WriteLock::WriteLock(size_t max_waiting) : state_(std::make_shared<State>(max_waiting)) {
  state_->StartTimer();
}

WriteLock::~WriteLock() { Shutdown(); }

void WriteLock::Acquire(absl::Duration timeout, Granted granted, Excused excused) {
  state_->Acquire(timeout, std::move(granted), std::move(excused));
}

WriteProgress& WriteLock::progress() { return state_->progress(); }

absl::Duration WriteLock::held_time() const { return state_->held_time(); }

absl::StatusOr<WriteLock::Guard> WriteLock::AcquireBlocking(absl::Duration timeout) {
  return run::Await<absl::StatusOr<Guard>>([&](const auto& done) { Acquire(timeout, done); });
}

size_t WriteLock::waiting() const { return state_->waiting(); }

void WriteLock::Shutdown() { state_->Shutdown(); }

bool WriteLock::AwaitFree(absl::Duration timeout) { return state_->AwaitFree(timeout); }

}  // namespace sextant::compute

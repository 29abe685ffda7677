// TaskThread: one long task at a time, beside the thread that asks for it.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "common/run/thread.h"

namespace sextant::backup {

// Used by one thread. Whoever destroys it waits for the work to end.
class TaskThread {
 public:
  ~TaskThread() {
    if (thread_.joinable()) thread_.join();
  }

  bool is_busy() const { return is_busy_; }
  // What came of the work that ended; once.
  std::optional<absl::Status> TakeResult() {
    if (is_busy_ || !thread_.joinable()) return std::nullopt;
    thread_.join();
    thread_ = run::Thread();
    return std::move(result_);
  }
  // It is not busy, and its last result was taken.
  void Start(std::function<absl::Status()> work) {
    is_busy_ = true;
    thread_ = run::Thread("archive-chore", [this, work = std::move(work)] {
      result_ = work();
      is_busy_ = false;
    });
  }

 private:
  std::atomic<bool> is_busy_{false};
  absl::Status result_;  // of the thread, while it is busy
  run::Thread thread_;
};

}  // namespace sextant::backup

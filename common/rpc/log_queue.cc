// See log_queue.h.
#include "common/rpc/log_queue.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <string_view>
#include <utility>

#include "common/base/check_output.h"
#include "common/rpc/stop_signals_blocked.h"

namespace sextant::rpc {
namespace {

constexpr size_t kMaxQueuedLogBytes = 4 << 20;
constexpr int kFlushTimeoutMs = 2000;

std::atomic<LogQueue*> standard_error_queue = nullptr;

void FlushLogAndDie(int signal) {
  FlushLog();
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

void FlushLogAtEveryEnd() {
  std::atexit(FlushLog);
  std::at_quick_exit(FlushLog);
  write_failed_check = [](const std::string& message) {
    StandardErrorQueue().Add(message + "\n");
    FlushLog();
  };
  for (const int signal : {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL}) {
    struct sigaction action {};
    sigaction(signal, nullptr, &action);
    if (action.sa_handler == SIG_DFL)
      std::signal(signal, FlushLogAndDie);  // sanitizers have theirs
  }
}

}  // namespace

LogQueue::LogQueue(int fd, size_t max_bytes) : fd_(fd), max_bytes_(max_bytes) {
  const StopSignalsBlocked blocked;
  thread_ = run::Thread("log", [this] { Run(); });
}

void LogQueue::SetDropNotice(DropNotice notice) {
  const std::lock_guard lock(mutex_);
  notice_ = std::move(notice);
}

void LogQueue::Add(std::string line) {
  {
    const std::lock_guard lock(mutex_);
    for (; !lines_.empty() && bytes_ + line.size() > max_bytes_; lines_.pop_front()) {
      bytes_ -= lines_.front().size();
      ++dropped_;
    }
    bytes_ += line.size();
    lines_.push_back(std::move(line));
    ++added_;
  }
  arrived_.notify_one();
}

void LogQueue::Flush() const {
  const uint64_t goal = added_;
  uint64_t seen = finished_;
  for (int waited_ms = 0; seen < goal && seen != given_up_at_; ++waited_ms) {
    if (waited_ms == kFlushTimeoutMs) given_up_at_ = seen;
    poll(nullptr, 0, 1);
    const uint64_t finished = finished_;
    if (std::exchange(seen, finished) != finished) waited_ms = 0;
  }
}

void LogQueue::Run() {
  uint64_t reported = 0;
  while (true) {
    std::unique_lock lock(mutex_);
    arrived_.wait(lock, [this] { return !lines_.empty(); });
    const std::string line = std::move(lines_.front());
    lines_.pop_front();
    bytes_ -= line.size();
    const uint64_t dropped = dropped_;
    const uint64_t number = added_ - lines_.size();
    const DropNotice notice = dropped > reported ? notice_ : nullptr;
    lock.unlock();
    if (notice != nullptr && Write(notice(dropped - reported))) reported = dropped;
    if (!Write(line)) ++dropped_;
    finished_ = number;
  }
}

// One call for each line keeps the lines of processes apart that share a pipe.
bool LogQueue::Write(const std::string& line) const {
  for (std::string_view rest = line; !rest.empty();) {
    const ssize_t written = write(fd_, rest.data(), rest.size());
    if (written >= 0) {
      rest.remove_prefix(static_cast<size_t>(written));
    } else if (errno == EAGAIN) {
      pollfd file{.fd = fd_, .events = POLLOUT, .revents = 0};
      poll(&file, 1, -1);
    } else if (errno != EINTR) {
      return false;
    }
  }
  return true;
}

LogQueue& StandardErrorQueue() {
  static LogQueue* const queue = [] {
    standard_error_queue = new LogQueue(STDERR_FILENO, kMaxQueuedLogBytes);
    FlushLogAtEveryEnd();
    return standard_error_queue.load();
  }();
  return *queue;
}

void FlushLog() {
  if (const LogQueue* const queue = standard_error_queue) queue->Flush();
}

uint64_t DroppedLogLines() {
  const LogQueue* const queue = standard_error_queue;
  return queue != nullptr ? queue->dropped() : 0;
}

}  // namespace sextant::rpc

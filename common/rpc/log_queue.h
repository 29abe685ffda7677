// LogQueue: a bounded queue of log lines, and the thread that writes them to a file descriptor.
//
// A full pipe or a hung disk blocks only that thread. A full queue drops its oldest lines, so it
// always has the last ones before a crash. The queue is never destroyed, because its thread may be
// blocked when the process exits.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <string>

#include "common/run/thread.h"

namespace sextant::rpc {

class LogQueue {
 public:
  // Makes the line that says how many lines were dropped.
  using DropNotice = std::function<std::string(uint64_t lines)>;

  LogQueue(int fd, size_t max_bytes);
  ~LogQueue() = delete;

  void SetDropNotice(DropNotice notice);
  // Never waits for the file.
  void Add(std::string line);
  // Waits until the lines added so far are written, or until the file has taken none for two
  // seconds. A signal handler may call it.
  void Flush() const;
  uint64_t dropped() const { return dropped_; }

 private:
  void Run();
  bool Write(const std::string& line) const;

  const int fd_;
  const size_t max_bytes_;
  std::atomic<uint64_t> added_ = 0, dropped_ = 0;
  std::atomic<uint64_t> finished_ = 0;  // the number of the last line that the thread has handled
  mutable std::atomic<uint64_t> given_up_at_ = UINT64_MAX;  // so that only one Flush() times out

  std::mutex mutex_;  // of what follows
  run::Condition arrived_;
  std::deque<std::string> lines_;
  size_t bytes_ = 0;
  DropNotice notice_;
  run::Thread thread_;
};

// The queue of the process's standard error. Its first use makes an exit, a failed check and a
// fatal signal flush it.
LogQueue& StandardErrorQueue();
// Flushes that queue, if it is in use. Call it before exec() and _exit(). A signal handler may call
// it.
void FlushLog();
uint64_t DroppedLogLines();

}  // namespace sextant::rpc

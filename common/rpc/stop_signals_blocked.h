// StopSignalsBlocked: threads that start while it exists do not receive SIGINT, SIGTERM or SIGHUP.
//
// Threads that watch files often start before a program has blocked the signals that it waits for.
// One of those threads would then get the signal, and end the process at once.
#pragma once

#include <csignal>

namespace sextant::rpc {

class StopSignalsBlocked {
 public:
  StopSignalsBlocked() {
    sigset_t signals;
    sigemptyset(&signals);
    for (const int signal : {SIGINT, SIGTERM, SIGHUP}) sigaddset(&signals, signal);
    pthread_sigmask(SIG_BLOCK, &signals, &before_);
  }
  ~StopSignalsBlocked() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  StopSignalsBlocked(const StopSignalsBlocked&) = delete;
  StopSignalsBlocked& operator=(const StopSignalsBlocked&) = delete;

 private:
  sigset_t before_{};
};

}  // namespace sextant::rpc

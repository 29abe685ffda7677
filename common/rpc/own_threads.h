// The threads of this process: their states as Linux reports them, and their stacks.
#pragma once

#include <map>
#include <string>

#include "common/run/stuck_detector.h"

namespace sextant::rpc {

struct OwnThread {
  std::string name;
  run::ThreadSample sample;  // has only the state and the CPU time
  absl::Duration exact_cpu_time = {};
};

// By thread id. Empty if /proc cannot be read, for example without a free file descriptor.
// The caller is left out, because it would always see itself as runnable.
std::map<int, OwnThread> ReadOwnThreads();
// Updates the calling thread's last result at a fraction of the cost. A thread that has run since
// then gets the state kUnknown, and one that was woken but has not run yet still shows as sleeping.
std::map<int, OwnThread> RefreshOwnThreads(std::map<int, OwnThread> threads);

// The calls of a thread in one line, the innermost first. A thread that is stopped or waits for a
// disk takes no signal, so only its place in the kernel is known. For one caller at a time.
std::string StackOfThread(int id);

}  // namespace sextant::rpc

// What the threads of this process tell its watchdog, and what the watchdog has found.
//
// A process without a watchdog, such as a command or a simulated node, has no stuck parts.
// common/rpc/server_watchdog.h runs the watchdog of a server. All functions are thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/base/instant.h"

namespace sextant::run {

// The parts that have made no progress for a few seconds, such as "thread channel-loop" or
// "disk /var/lib/sextant". The list is sorted. The call is cheap while nothing is stuck.
std::vector<std::string> StuckParts();
// Whether one of them is a disk.
bool IsDiskStuck();
// UNAVAILABLE, with their names, if there are any.
absl::Status CheckNothingIsStuck();

enum class Task : uint8_t {
  kUndeclared,  // not watched
  kLongWork,    // not watched, and may wait, also within an event loop
  kEventLoop,   // must not wait for another thread
  kThread,      // may wait, but not for long
  kPool,        // stands for the threads of a pool
  kDisk,        // a write or sync
};

// Declares the task of the calling thread, until it is destroyed. The innermost declaration counts.
// A watched thread is stuck if the object neither ends nor gets a Beat() for a few seconds.
class Watched {
 public:
  // The longest time that an idle thread may sleep between two beats.
  static constexpr absl::Duration kBeatInterval = absl::Seconds(1);

  // `pool` names a kPool, and is a literal.
  explicit Watched(Task task, const char* pool = "");
  ~Watched();
  Watched(const Watched&) = delete;
  Watched& operator=(const Watched&) = delete;

  void Beat() const;
  // When an idle thread must wake for its next beat; never in a process without a watchdog.
  Instant NextBeat() const;

 private:
  const bool is_simulated_;
  Task outer_task_ = Task::kUndeclared;
  const char* outer_pool_ = "";
};

// From now on, a join or wait on an event loop or on one of gRPC's threads fails a check. It is for
// tests: in production, the wait is the smaller harm.
void ForbidWaitsInCallbacks();
// Called before a wait of at most `limit`.
void CheckMayWait(absl::Duration limit);

// --- for the watchdog

struct WatchedThread {
  Task task = Task::kUndeclared;
  const char* pool = "";
  uint64_t beats = 0;
};

// Threads are listed from their next Watched object on.
void BeginWatching();
bool IsWatching();
// By the kernel's thread id.
std::map<int, WatchedThread> WatchedThreads();
void SetStuckParts(std::vector<std::string> parts, bool is_disk_stuck);

}  // namespace sextant::run

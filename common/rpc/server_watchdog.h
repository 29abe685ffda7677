// ServerWatchdog: the thread that finds the stuck parts of a server (common/run/watchdog.h).
//
// It publishes and logs their names. If one stays stuck, it logs all stacks and ends the process.
// Make one in main(), after PrepareServerProcess() and before the threads that it is to watch.
#pragma once

#include <map>
#include <string>

#include "absl/time/time.h"
#include "common/rpc/own_threads.h"
#include "common/run/periodic_task.h"
#include "common/run/stuck_detector.h"
#include "common/run/watchdog.h"

namespace sextant::rpc {

struct WatchdogOptions {
  std::string folder = {};  // names the disk on which the server syncs
  absl::Duration interval = absl::Seconds(1);
  absl::Duration report_after = absl::Seconds(3);
  absl::Duration exit_after = absl::Seconds(20);
};

class ServerWatchdog {
 public:
  explicit ServerWatchdog(WatchdogOptions options = {});

 private:
  absl::Duration Check();

  const WatchdogOptions options_;
  std::map<int, OwnThread> threads_;
  run::StuckDetector detector_;
  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace sextant::rpc

// LiveLine: a line every second while a run lasts: commits per second, percentiles, the zones.
#pragma once

#include <functional>
#include <mutex>
#include <string>

#include "common/run/periodic_task.h"
#include "fault/load/clock.h"
#include "fault/load/load.h"

namespace sextant::fault {

class LiveLine {
 public:
  using Say = std::function<void(const std::string&)>;
  // `zones` draws the cluster in a few words; it may take a moment. Both run on its own thread.
  LiveLine(const Load* load, std::function<std::string()> zones, Say say);

  // What the round is at, for the next lines: "before", "kill az1-a az1-b".
  void SetDoing(const std::string& doing);

 private:
  static constexpr absl::Duration kReportInterval = absl::Seconds(1);

  absl::Duration Report();

  const Load* const load_;
  const std::function<std::string()> zones_;
  const Say say_;
  std::mutex mutex_;
  std::string doing_ = "before";
  const Nanos began_ = MonotonicNow();
  Nanos last_ = began_;
  size_t seen_ = 0;  // samples
  run::PeriodicTask task_;
};

}  // namespace sextant::fault

// Pace is a state machine: it estimates how long the remaining moves will take, from the progress
// in the last minute. Core.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "agent/placement/moves.h"
#include "common/base/instant.h"

namespace sextant::placement {

class Pace {
 public:
  // Returns nullopt while no move has made progress.
  std::optional<absl::Duration> TimeLeft(const Moves& moves, Instant now);

 private:
  struct Sample {
    Instant at;
    double done;  // bytes of work since the first sample
  };

  // Returns the work that was done since the last call.
  double TakeProgress(const Moves& moves);

  std::deque<Sample> samples_;
  std::map<std::pair<SegmentId, NodeId>, Move> copies_;  // as they were at the last call
};

}  // namespace sextant::placement

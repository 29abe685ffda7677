// Pace is a state machine: it estimates how long the remaining moves will take, from the progress
// in the last minute. Core.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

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
    uint64_t done;  // bytes of work since the first sample
  };

  std::deque<Sample> samples_;
  uint64_t left_ = 0;
};

}  // namespace sextant::placement

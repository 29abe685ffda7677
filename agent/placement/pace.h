// Pace is a state machine: it estimates the time that the moves will take from that of the last
// minute's. Core.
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
  // Nothing while no move has made progress.
  std::optional<absl::Duration> TimeLeft(const Moves& moves, Instant now);

 private:
  struct Sample {
    Instant at;
    uint64_t done;  // since the first sample
  };

  std::deque<Sample> samples_;
  uint64_t left_ = 0;
};

}  // namespace sextant::placement

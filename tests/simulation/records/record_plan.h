// How the clients of record logs behave in a run with --records; drawn per seed.
#pragma once

#include <cstdint>

#include "absl/time/time.h"
#include "fault/history/record_draws.h"

namespace sextant::simulation {

struct RecordPlan {
  int logs = 0;  // each has clients of its own
  fault::RecordSizes sizes;
  absl::Duration think;  // the longest pause between two messages of a leader
  absl::Duration turn;   // the longest wait of a fenced leader before it opens the log again
  absl::Duration delay;  // the longest of a message that is late
  absl::Duration timeout;
  uint64_t late_one_in = 0, lost_one_in = 0;  // of the messages and of their answers
  uint64_t repeat_one_in = 0;                 // of a leader's messages
};

}  // namespace sextant::simulation

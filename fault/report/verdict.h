// CheckRound: decides whether a round of any fault run has passed. Pure.
//
// A run only collects evidence. What it has not shown counts against it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "fault/load/record.h"
#include "fault/report/round.h"

namespace sextant::fault {

// So many commits must both begin and end during a fault that commits are to survive.
inline constexpr int64_t kCommitsDuringFault = 10;

struct Evidence {
  // Round::faults must count it. It is empty for a load that expects no fault.
  std::string expected_fault = "fault";
  // The fault was in effect throughout each of these.
  std::vector<Period> must_commit, must_wait;
  // These faults are meant to stop commits, so their time does not count towards the limit.
  std::vector<Period> may_pause;
  // The writer has reported it, although no fault was meant to stop commits.
  bool has_lost_quorum = false;
  absl::Status copies = absl::UnknownError("the copies were not checked");
  // If it is OK, the last list transaction of the record has read every list.
  absl::Status last_read = absl::UnknownError("the data was not read at the end");
};

// Fills in the figures of `round`, and adds an anomaly for each rule that it breaks.
void CheckRound(const LoadRecord& record, const Evidence& evidence, absl::Duration max_pause,
                Round* round);

}  // namespace sextant::fault

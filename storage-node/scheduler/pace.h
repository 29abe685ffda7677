// The rules by which a storage node shares its time between requests and background work. Core.
//
// Both follow the backlog, which is the log that could be collected and is not. While it is small,
// background work gives way to requests. When it is large, writers give way to collection. Neither
// rule has a threshold at which something stops (docs/design/storage.md, "Background work").
#pragma once

#include <cstdint>

#include "absl/time/time.h"
#include "common/base/instant.h"

namespace sextant::storage {

struct PaceOptions {
  // From this backlog on, background work takes no rests, and writers begin to be slowed.
  uint64_t urgent_bytes = 256ull << 20;
  // With so much more, writers may send exactly as much as is collected.
  uint64_t balance_bytes = 256ull << 20;
  // The longest delay of an acknowledgement at that backlog. Four times as much must stay well
  // below the time after which a writer takes a member for stalled.
  absl::Duration balance_delay = absl::Milliseconds(250);
};

enum class Patience {
  kHigh,  // making pages, which speeds up by itself when the backlog grows
  kLow,   // all other work, which has no backlog to speak for it
};

// From 0 without a backlog to 1, at which nothing rests. A disk with little `room` bears less.
double UrgencyOf(const PaceOptions& options, uint64_t backlog, uint64_t room);

// The backlog that would be as urgent on a disk with plenty of room. IntakeLimit takes this one.
uint64_t WeighBacklog(const PaceOptions& options, uint64_t backlog, uint64_t room);

// The rest that is due after background work has `worked`, while requests were `served`.
absl::Duration RestAfter(absl::Duration worked, absl::Duration served, Patience patience,
                         double urgency);

// Says until when acknowledgements wait, so that log arrives no faster than it can be collected.
class IntakeLimit {
 public:
  explicit IntakeLimit(const PaceOptions& options) : options_(options) {}

  // A round of collection has given back `bytes` of log in `took`.
  void Collected(uint64_t bytes, absl::Duration took);
  void Received(uint64_t bytes, uint64_t backlog, Instant now);
  // Nothing is acknowledged before this time.
  Instant paid_at() const { return paid_at_; }

 private:
  const PaceOptions options_;
  // Sums over the last rounds, in which each round counts half as much as the next.
  double collected_bytes_ = 0;
  absl::Duration collecting_time_;
  Instant paid_at_ = Instant::Min();
};

}  // namespace sextant::storage

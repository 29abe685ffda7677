// WriterWatch is a state machine: it finds databases whose writer runs without an agent. Pure.
//
// Servers outlive their agent, so no failover replaces such a writer. But it learns of no changes,
// edges lose it when its machine counts as dead, and beside the catalog's writer no controller
// runs.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "absl/time/time.h"
#include "agent/core/reports.h"
#include "common/base/instant.h"

namespace sextant::fleet {

class WriterWatch {
 public:
  // Reports look the same for a moment during every promotion.
  static constexpr absl::Duration kPatience = absl::Seconds(8);

  // The readers to promote: one for each database whose readers have been following a writer that
  // no live machine reports. None in a cluster with regions (see DutiesOf).
  std::vector<PlacedServer> Step(const Catalog& catalog, const Reports& reports, Instant now);

 private:
  std::map<uint64_t, Instant> unwatched_since_;  // by volume
};

}  // namespace sextant::fleet

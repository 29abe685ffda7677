// WriterWatch is a state machine: it finds databases whose writer runs without an agent. Pure.
//
// Servers outlive their agent, so no failover replaces such a writer. The writer must be replaced
// nevertheless: it learns of no changes, and edges lose it when its machine counts as dead. If it
// is the catalog's writer, no controller runs either.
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
  // A database must lack a reported writer for this long, because every promotion looks the same
  // for a moment. The time starts again after each request, so that the promotion can finish.
  static constexpr absl::Duration kPromoteAfter = absl::Seconds(8);

  // Returns the readers to promote: one for each database whose readers have been following a
  // writer that no live machine reports. A cluster with regions gets no promotions (see DutiesOf).
  std::vector<PlacedServer> Step(const Catalog& catalog, const Reports& reports, Instant now);

 private:
  std::map<uint64_t, Instant> unwatched_since_;  // by volume
};

}  // namespace sextant::fleet

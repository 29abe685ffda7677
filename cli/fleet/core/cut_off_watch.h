// CutOffWatch is a state machine: it finds writers that cannot reach a write quorum of a group,
// although the controller can. Pure.
//
// Failover looks only at group 0, so no reader would replace such a writer.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "absl/time/time.h"
#include "cli/fleet/core/fleet_view.h"
#include "common/base/instant.h"

namespace sextant::fleet {

class CutOffWatch {
 public:
  // Longer than a writer takes to connect to nodes that have returned.
  static constexpr absl::Duration kTimeout = absl::Seconds(20);

  // The readers to promote, on or near the machine `state.sender()`, which has made the
  // observations. None in a cluster with regions (see DutiesOf).
  std::vector<PlacedServer> Step(const FleetState& state, const Observations& observations,
                                 Instant now);

 private:
  std::map<uint64_t, Instant> cut_off_since_;  // by volume
};

}  // namespace sextant::fleet

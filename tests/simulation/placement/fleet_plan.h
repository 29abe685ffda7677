// FleetPlan: the machines, the controllers and the events of a run with placement.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "agent/placement/fleet.h"
#include "common/base/prng.h"
#include "common/volume/membership.h"

namespace sextant::simulation {

struct PlannedNode {
  volume::Member member;
  int zone = 0;
  std::string machine, host;
  uint64_t capacity = 0;      // as placement is told; the simulated disk has no limit
  bool joins_later = false;   // like the other node of its machine
  bool grants_leases = true;  // those of an older release do not
};

// Mean times between events; zero is never.
struct FleetRates {
  absl::Duration join, drain, undrain, death, zone_outage;
  absl::Duration controller_kill, controller_pause, catalog_outage;
  uint64_t failover_one_in = 0;  // of the finished moves of group 0
};

struct FleetPlan {
  // What placement is told of the size of a group that has been written.
  static constexpr uint64_t kGroupBytes = 256 << 20;

  std::vector<PlannedNode> nodes;  // by NodeNo; the volume is founded on the first six
  // A controller's clock runs so many times faster than the others, because placement waits for
  // minutes and a run lasts seconds.
  int64_t clock_factor = 1;
  placement::Policy policy;      // by that clock
  absl::Duration round;          // the longest pause between a controller's rounds
  uint64_t stall_one_in = 0;     // of the steps of a round
  uint64_t late_one_in = 0;      // of requests
  uint64_t repeat_one_in = 0;    // likewise
  absl::Duration delay_high;     // of a stall, and of a late request
  absl::Duration file_interval;  // between two versions of a fleet file
  uint64_t wrong_holders_one_in = 0;
  FleetRates rates;

  bool is_on() const { return !nodes.empty(); }
  // In simulated time.
  absl::Duration replace_after() const { return policy.replace_after / clock_factor; }
};

struct Plan;

// Draws `plan->fleet`, and fits the rest of the plan to it.
void DrawFleet(Prng own, Plan* plan);

}  // namespace sextant::simulation

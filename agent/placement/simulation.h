// The life of a modelled fleet (model.h): volumes grow, disks fail and are exchanged a day later,
// machines reboot, and zones go out. Core.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "agent/placement/model.h"
#include "agent/placement/risk.h"

namespace sextant::placement {

// Both were measured by bench/fleet/repair.py, with rows that are half random. The rate is that of
// a full segment. A node counts it in bytes of pages, and a disk holds them compressed.
inline constexpr uint64_t kMeasuredRepairRate = 135 << 20;
inline constexpr double kStoredShareOfPages = 0.51;

struct Scenario {
  int nodes = 300;
  int volumes = 1'000;
  int days = 365;
  int fill_percent = 60;  // at the end; half of it at the beginning
  uint64_t disk_bytes = 2ULL << 40;
  uint64_t segment_bytes = 10ULL << 30;
  uint64_t repair_rate = kMeasuredRepairRate;  // in bytes of pages, as a storage node counts it
  // These rates are events in a year: of each disk, of each machine, and of the fleet.
  double disk_failures = 0.04, reboots = 4, zone_outages = 1;
  Policy policy;
  uint64_t seed = 1;

  // The rate in the unit of the sizes above.
  uint64_t stored_bytes_per_second() const {
    return static_cast<uint64_t>(kStoredShareOfPages * static_cast<double>(repair_rate));
  }
};

struct Outcome {
  // The first fields describe the fleet at the end.
  size_t groups = 0, copysets = 0;
  uint64_t stored = 0;
  double least_use = 0, most_use = 0;
  Risk risk, risk_at_random;  // the latter if each group had a copyset of its own

  double worst_spread = 0;  // of the nodes' use, on a day without moves
  int disk_failures = 0, reboots = 0, zone_outages = 0;
  MovedBytes moved{};
  std::vector<absl::Duration> repair_times;  // ascending
  int most_repairing = 0;
  absl::Duration without_write_quorum, without_read_quorum;
};

// `on_day` gets -1 while the volumes are filled. INVALID_ARGUMENT: the scenario is too large, or
// is impossible.
absl::StatusOr<Outcome> Simulate(const Scenario& scenario, const std::function<void(int)>& on_day);

}  // namespace sextant::placement
